import { useId, useState } from "preact/hooks";
import { call } from "../../api/http";
import { useAction } from "../../api/query";
import type { Node } from "../../api/types";
import { announce } from "../../components/announcement";
import { Badge, Checkbox } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { PathList } from "../../components/path-list";
import { Notice } from "../../components/states";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { usePlan } from "./plan";
import { type NodeDialogProps, useVersionedWrite } from "./versioned";

export const PERMISSIONS = ["r", "w", "c", "d", "a"] as const;

/** Entries have the form `scheme:id:permissions`, and an id can contain colons. */
export function AclList({ acl }: { acl: string[] }) {
  return (
    <ul class="stack acl">
      {acl.map((entry) => {
        const end = entry.lastIndexOf(":");
        const granted = PERMISSIONS.filter((letter) => entry.includes(letter, end));
        return (
          <li key={entry} class="row spread">
            <Name text={entry.slice(0, end)} />
            <span class="row">
              {granted.map((letter) => (
                <Badge key={letter}>{t.acl.permissions[letter]}</Badge>
              ))}
              {granted.length === 0 && <span class="muted">{t.acl.none}</span>}
            </span>
          </li>
        );
      })}
    </ul>
  );
}

export function entriesOf(text: string): string[] {
  return text
    .split("\n")
    .map((line) => line.trim())
    .filter(Boolean);
}

/** The server hides password hashes from users without ADMIN, and writing that form would destroy them. */
export function isMasked(acl: string[]): boolean {
  return acl.some((entry) => /^digest:[^:]*:x:/.test(entry));
}

export function AclField({ text, onInput }: { text: string; onInput: (text: string) => void }) {
  const id = useId();
  return (
    <div class="field">
      <label for={id}>{t.acl.title}</label>
      <textarea
        id={id}
        dir="ltr"
        rows={2}
        required
        spellcheck={false}
        autocapitalize="off"
        aria-describedby={`${id}-hint`}
        value={text}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
      <small id={`${id}-hint`}>{t.acl.hint}</small>
    </div>
  );
}

interface Plan {
  nodes: number;
  paths?: string[];
  plan?: string;
}

export function AclDialog({ node, onClose, onDone }: NodeDialogProps) {
  const { path } = node;
  const original = node.acl.join("\n");
  const [text, setText] = useState(original);
  const action = useAction();
  const { newer, isReplaced, write } = useVersionedWrite(node);
  const [recursive, setRecursive] = useState(false);
  const [planned, setPlanned] = usePlan<Plan>([text, recursive, newer]);
  const acl = entriesOf(text);
  const masked = isMasked(acl);
  const isDryRun = recursive && planned === undefined;
  const work = async () => {
    let changed = 1;
    const request = async ({ stat }: Node, confirm: boolean) => {
      const query = recursive ? { path, recursive, dry_run: isDryRun, plan: planned?.plan } : { path };
      const body = { acl, version: stat.aversion, czxid: stat.czxid };
      const result = await call<Plan>("PUT", "acl", { query: { ...query, confirm }, body });
      changed = result.nodes;
      if (isDryRun) setPlanned(result);
    };
    // The top does not tell how far a recursive change has got.
    const outcome = recursive ? undefined : (now: Node) => now.acl.join("\n") === acl.join("\n");
    if (!(await write(request, outcome)) || isDryRun) return;
    announce(recursive ? t.acl.done(changed) : t.editor.saved);
    onDone(path);
  };
  let label = newer ? t.editor.overwrite(newer.stat.aversion) : t.save;
  if (recursive) label = planned === undefined ? t.plan.check : t.acl.submit(planned.nodes);
  const effect = recursive ? t.acl.recursiveEffect : t.acl.effect;
  return (
    <Dialog
      wide
      title={t.acl.edit}
      unsaved={text !== original}
      onClose={onClose}
      submit={{ label, action, work, danger: Boolean(newer || planned), disabled: masked }}
    >
      <p>
        <Name text={path} />
      </p>
      <AclField text={text} onInput={setText} />
      {node.stat.children > 0 && (
        <Checkbox label={t.acl.recursive} checked={recursive} onChange={setRecursive} />
      )}
      <Notice tone="warn">{masked ? t.acl.masked : effect}</Notice>
      {planned && (
        <div class="stack" role="status">
          <p>{t.acl.planned(planned.nodes)}</p>
          <PathList paths={planned.paths} total={planned.nodes} />
        </div>
      )}
      {action.error && action.error.done > 0 && (
        <Notice tone="warn">{t.acl.partial(action.error.done)}</Notice>
      )}
      {newer && (
        <>
          {isReplaced && <p>{t.tree.replaced}</p>}
          <Notice tone="bad">{recursive ? t.acl.recursiveConflict : t.acl.conflict}</Notice>
          <AclList acl={newer.acl} />
        </>
      )}
    </Dialog>
  );
}
