import type { ComponentType } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import type { Node } from "../../api/types";
import { FilterField } from "../../components/filter-field";
import { PathForm } from "../../components/path-form";
import { FeedBadge } from "../../components/states";
import { shortened, spelledOut } from "../../components/text";
import { t } from "../../i18n";
import { isWithin, nameOf, normalize, parentOf } from "../../lib/paths";
import { amend, navigate, type Parameters } from "../../router";
import { useSession } from "../../session";
import { AclDialog } from "./acl";
import { CopyDialog } from "./copy-dialog";
import { CreateDialog } from "./create-dialog";
import { DeleteDialog } from "./delete-dialog";
import { EditDialog } from "./edit-dialog";
import { ImportDialog } from "./import-dialog";
import { useLiveTree } from "./live";
import { TreeModel } from "./model";
import { NodePanel, type Task } from "./node";
import { SearchForm, SearchResults } from "./search";
import { SizesCard, useSizes } from "./sizes";
import { Tree } from "./tree";
import { canUndo, continuing, type Deleted } from "./undo";
import { UndoNotice } from "./undo-notice";
import type { NodeDialogProps } from "./versioned";

const DIALOGS: Record<Task, ComponentType<NodeDialogProps>> = {
  create: CreateDialog,
  edit: EditDialog,
  acl: AclDialog,
  delete: DeleteDialog,
  import: ImportDialog,
  copy: (props) => <CopyDialog kind="copy" {...props} />,
  move: (props) => <CopyDialog kind="move" {...props} />,
};

export function TreeView({ parameters }: { parameters: Parameters }) {
  const { homes } = useSession();
  const path = normalize(parameters.path ?? homes[0] ?? "/");
  const [model] = useState(() => new TreeModel());
  const node = useQuery([path], (signal) => get<Node>("node", { path }, signal));
  // The filter stays with its node, `of`, while the user looks at the matches. A leaf's siblings are filtered.
  const filter = parameters.filter || undefined;
  const filtered = normalize(
    parameters.of ?? (!filter && node.data?.stat.children === 0 ? parentOf(path) : path),
  );
  useLayoutEffect(() => model.filter(filtered, filter), [model, filtered, filter]);
  useLayoutEffect(() => model.reveal(path), [model, path]);
  useEffect(() => () => model.collapse("/"), [model]);
  const feed = useLiveTree(model, path, node.reload);

  // A dialog is kept here, with its own copy of the node, so that no change to the node can discard typed text.
  const [open, setOpen] = useState<{ task: Task; node: Node }>();
  const OpenDialog = open && DIALOGS[open.task];
  const [deleted, setDeleted] = useState<Deleted>();
  const [searches, setSearches] = useState(0);
  const [sized, setSized] = useState<string>();
  const sizes = useSizes(sized);
  const select = (target: string) =>
    navigate("tree", { path: target, ...(filter && isWithin(target, filtered) && { filter, of: filtered }) });
  const onDone = (target: string) => {
    setOpen(undefined);
    setSized(undefined);
    model.refresh(model.expanded);
    if (target === path) node.reload();
    else select(target);
  };
  const onRestored = (target: string) => {
    setDeleted(undefined);
    onDone(target);
  };

  return (
    <div class="split">
      <div class="card browser">
        <SearchForm parameters={parameters} selected={path} onSearch={() => setSearches(searches + 1)} />
        {parameters.q ? (
          <SearchResults key={searches} parameters={parameters} selected={path} />
        ) : (
          <>
            <PathForm label={t.columns.path} button={t.tree.go} path={path} onSubmit={select} />
            <FilterField
              label={t.tree.filter(spelledOut(shortened(nameOf(filtered))))}
              value={filter}
              onChange={(text) => amend({ filter: text, of: text && filtered })}
            />
            <Tree model={model} selected={path} shares={sizes.shares} onSelect={select} />
          </>
        )}
        <p class="row muted small">
          {feed ? <FeedBadge state={feed} /> : t.tree.polling}
          {model.listing(filtered)?.value.data?.order === "creation" && <span>{t.tree.creationOrder}</span>}
          <button type="button" onClick={() => setSized(sized === path ? undefined : path)}>
            {sized === path ? t.tree.hideSizes : t.tree.showSizes}
          </button>
        </p>
      </div>
      <div class="stack">
        {deleted && canUndo(deleted) && (
          <UndoNotice
            key={deleted}
            deleted={deleted}
            onRestored={onRestored}
            onClose={() => setDeleted(undefined)}
          />
        )}
        {sized === path && <SizesCard {...sizes} />}
        <NodePanel path={path} query={node} onTask={(task, node) => setOpen({ task, node })} />
      </div>
      {OpenDialog && (
        <OpenDialog
          node={open.node}
          onClose={() => setOpen(undefined)}
          onDone={onDone}
          onDeleted={(next) => setDeleted((earlier) => continuing(earlier, next))}
        />
      )}
    </div>
  );
}
