import type { ComponentType } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import type { Node } from "../../api/types";
import { PathForm } from "../../components/path-form";
import { FeedBadge } from "../../components/states";
import { t } from "../../i18n";
import { normalize } from "../../lib/paths";
import { navigate, type Parameters } from "../../router";
import { AclDialog } from "./acl";
import { CreateDialog } from "./create-dialog";
import { DeleteDialog } from "./delete-dialog";
import { EditDialog } from "./edit-dialog";
import { ImportDialog } from "./import-dialog";
import { useLiveTree } from "./live";
import { TreeModel } from "./model";
import { NodePanel, type Task } from "./node";
import { SearchForm, SearchResults } from "./search";
import { Tree } from "./tree";
import type { NodeDialogProps } from "./versioned";

const DIALOGS: Record<Task, ComponentType<NodeDialogProps>> = {
  create: CreateDialog,
  edit: EditDialog,
  acl: AclDialog,
  delete: DeleteDialog,
  import: ImportDialog,
};

export function TreeView({ parameters }: { parameters: Parameters }) {
  const path = normalize(parameters.path ?? "/");
  const [model] = useState(() => new TreeModel());
  useLayoutEffect(() => model.reveal(path), [model, path]);
  useEffect(() => () => model.collapse("/"), [model]);
  const node = useQuery([path], (signal) => get<Node>("node", { path }, signal));
  const feed = useLiveTree(model, path, node.reload);

  // A dialog is kept here, with its own copy of the node, so that no change to the node can discard typed text.
  const [open, setOpen] = useState<{ task: Task; node: Node }>();
  const OpenDialog = open && DIALOGS[open.task];
  const select = (target: string) => navigate("tree", { path: target });
  const onDone = (target: string) => {
    setOpen(undefined);
    model.refresh(model.expanded);
    if (target === path) node.reload();
    else select(target);
  };

  return (
    <div class="split">
      <div class="card browser">
        <SearchForm parameters={parameters} selected={path} />
        {parameters.q ? (
          <SearchResults parameters={parameters} selected={path} />
        ) : (
          <>
            <PathForm label={t.columns.path} button={t.tree.go} path={path} onSubmit={select} />
            <Tree model={model} selected={path} onSelect={select} />
          </>
        )}
        <p class="row muted small">{feed ? <FeedBadge state={feed} /> : t.tree.polling}</p>
      </div>
      <NodePanel path={path} query={node} onTask={(task, node) => setOpen({ task, node })} />
      {OpenDialog && <OpenDialog node={open.node} onClose={() => setOpen(undefined)} onDone={onDone} />}
    </div>
  );
}
