import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Share } from "../../api/types";
import { Badge } from "../../components/controls";
import { Icon } from "../../components/icon";
import { explain } from "../../components/states";
import { Name, shortened, spelledOut } from "../../components/text";
import { t } from "../../i18n";
import { count, size } from "../../lib/format";
import { parentOf } from "../../lib/paths";
import { useStore } from "../../lib/store";
import { useSession } from "../../session";
import { PAGE, type TreeModel } from "./model";
import { type Row, rowsOf } from "./rows";

const TYPE_AHEAD_MS = 700;

interface Props {
  model: TreeModel;
  selected: string;
  /** By path, for the nodes whose sizes were asked for. */
  shares: Map<string, Share>;
  onSelect: (path: string) => void;
}

/** The tree pattern of WAI-ARIA. The tree keeps the focus and points at a row, which may vanish at any time. */
export function Tree({ model, selected, shares, onSelect }: Props) {
  useStore(model);
  const element = useRef<HTMLDivElement>(null);
  const typed = useRef({ text: "", at: 0 });
  const [focused, setFocused] = useState(selected);
  const rows = rowsOf(model, [selected, ...useSession().homes]);
  const indexOf = (key: string) => rows.findIndex((row) => row.key === key);
  const at = [focused, parentOf(focused), "/"].map(indexOf).find((index) => index >= 0) ?? 0;

  useLayoutEffect(() => setFocused(selected), [selected]);
  useLayoutEffect(() => {
    // Only the tree scrolls; scrollIntoView would move the page too.
    const [tree, row] = [element.current, element.current?.children[at]];
    if (!tree || !row) return;
    const [outer, inner] = [tree.getBoundingClientRect(), row.getBoundingClientRect()];
    tree.scrollTop += Math.min(inner.top - outer.top, 0) + Math.max(inner.bottom - outer.bottom, 0);
  }, [rows[at]?.key]);

  const activate = (row: Row) => {
    if (row.kind === "more") {
      model.listing(row.path)?.loadMore();
      // The new rows then follow the focus.
      setFocused(rows[indexOf(row.key) - 1]?.key ?? row.path);
      return;
    }
    if (row.kind === "error") model.refresh([row.path]);
    if (row.kind !== "node") return;
    setFocused(row.key);
    model.expand(row.path);
    onSelect(row.path);
  };

  const typeAhead = (letter: string) => {
    const now = performance.now();
    const text = (now - typed.current.at < TYPE_AHEAD_MS ? typed.current.text : "") + letter.toLowerCase();
    typed.current = { text, at: now };
    const start = text.length === 1 ? at + 1 : at;
    return [...rows.slice(start), ...rows.slice(0, start)].find(
      (row) => row.kind === "node" && row.child.name.toLowerCase().startsWith(text),
    );
  };

  const onKeyDown = (event: KeyboardEvent) => {
    const row = rows[at];
    if (!row || event.altKey || event.ctrlKey || event.metaKey) return;
    const expanded = row.kind === "node" ? row.expanded : undefined;
    const move = (target: Row | undefined) => target && setFocused(target.key);
    const keys: Record<string, () => void> = {
      ArrowDown: () => move(rows[at + 1]),
      ArrowUp: () => move(rows[at - 1]),
      Home: () => move(rows[0]),
      End: () => move(rows.at(-1)),
      ArrowRight: () => (expanded ? move(rows[at + 1]) : expanded === false && model.expand(row.path)),
      ArrowLeft: () =>
        expanded ? model.collapse(row.path) : setFocused(row.kind === "node" ? parentOf(row.path) : row.path),
      Enter: () => activate(row),
      " ": () => activate(row),
    };
    const handle = keys[event.key] ?? (event.key.length === 1 ? () => move(typeAhead(event.key)) : undefined);
    if (!handle) return;
    event.preventDefault();
    handle();
  };

  const onClick = (event: MouseEvent) => {
    const target = event.target as Element;
    const row = rows[Number(target.closest<HTMLElement>("[data-index]")?.dataset.index)];
    if (!row) return;
    if (row.kind !== "node" || row.expanded === undefined || !target.closest(".toggle")) activate(row);
    else if (row.expanded) model.collapse(row.path);
    else model.expand(row.path);
  };

  return (
    <div
      ref={element}
      class="tree"
      role="tree"
      tabIndex={0}
      aria-label={t.views.tree}
      aria-activedescendant={`row-${at}`}
      onKeyDown={onKeyDown}
      onClick={onClick}
    >
      {rows.map((row, index) => (
        <Item
          key={row.key}
          row={row}
          index={index}
          focused={index === at}
          selected={row.key === selected}
          share={shares.get(row.key)}
        />
      ))}
    </div>
  );
}

function Item({
  row,
  index,
  focused,
  selected,
  share,
}: {
  row: Row;
  index: number;
  focused: boolean;
  selected: boolean;
  share: Share | undefined;
}) {
  const node = row.kind === "node" ? row : undefined;
  const name = node && spelledOut(shortened(node.child.name));
  return (
    // biome-ignore lint/a11y/useFocusableInteractive: the tree has the focus, and names this as its active descendant
    <div
      role="treeitem"
      id={`row-${index}`}
      data-index={index}
      class={`${row.kind} ${focused ? "focused" : ""}`}
      style={{ "--level": row.level - 1 }}
      title={name}
      aria-label={name}
      aria-level={row.level}
      aria-selected={node && selected}
      aria-expanded={node?.expanded}
      aria-posinset={node?.position}
      aria-setsize={node?.siblings}
    >
      <span class="toggle">{node?.expanded !== undefined && <Icon name="chevron" />}</span>
      {node && <Name text={node.child.name} />}
      {node?.child.ephemeral && <Badge tone="accent">{t.tree.ephemeral}</Badge>}
      {share && <span class="children">{t.tree.share(share.nodes, size(share.bytes))}</span>}
      {!share && Boolean(node?.child.children) && <span class="children">{count(node?.child.children)}</span>}
      {row.kind === "loading" && t.loading}
      {row.kind === "error" && explain(row.error)[0]}
      {row.kind === "unmatched" && t.tree.unmatched}
      {row.kind === "more" && row.filtered && t.tree.moreMatches(count(row.shown))}
      {row.kind === "more" &&
        !row.filtered &&
        t.tree.more(Math.max(1, Math.min(PAGE, row.total - row.shown)), count(row.shown), count(row.total))}
    </div>
  );
}
