import type { ApiError } from "../../api/http";
import type { Child } from "../../api/types";
import { childOf, lineage, nameOf } from "../../lib/paths";
import type { TreeModel } from "./model";

interface Common {
  key: string;
  level: number;
  /** The node, or the parent whose children the row stands for. */
  path: string;
}

export interface NodeRow extends Common {
  kind: "node";
  child: Child;
  /** Undefined for a node without children. */
  expanded: boolean | undefined;
  position: number | undefined;
  siblings: number | undefined;
}

export type Row =
  | NodeRow
  | (Common & { kind: "loading" | "unmatched" })
  | (Common & { kind: "error"; error: ApiError })
  | (Common & { kind: "more"; shown: number; total: number; filtered: boolean });

/** The visible rows, from top to bottom. The way to each of the `known` paths is shown in any case. */
export function rowsOf(model: TreeModel, known: string[]): Row[] {
  const rows: Row[] = [];
  const ways = known.map(lineage);

  const add = (path: string, child: Child, level: number, position?: number, siblings?: number) => {
    const listing = model.listing(path)?.value;
    const total = listing?.data?.total ?? child.children;
    const expanded = total === 0 ? undefined : Boolean(listing);
    rows.push({
      kind: "node",
      key: path,
      path,
      level,
      child: { ...child, children: total },
      expanded,
      position,
      siblings,
    });
    if (!listing || !expanded) return;

    const { data, error } = listing;
    const children = data?.children ?? [];
    const filtered = Boolean(model.listing(path)?.filter);
    const matching = data?.next ? -1 : children.length;
    // Such a node may be on a later page, filtered out, or below a node that cannot be listed.
    const next = ways.flatMap((way) => (way[level - 1] === path && way[level]) || []);
    for (const other of data?.next || error || filtered ? [...new Set(next)].sort() : []) {
      const isListed = children.some(({ name }) => name === nameOf(other));
      if (!isListed && model.listing(other)?.value.error?.code !== "no_node")
        add(other, { name: nameOf(other), children: null, ephemeral: null }, level + 1);
    }
    for (const [index, each] of children.entries())
      add(childOf(path, each.name), each, level + 1, index + 1, filtered ? matching : data?.total);

    // No path ends in two slashes.
    const status = { key: `${path}//`, path, level: level + 1 };
    if (data?.next)
      rows.push({ ...status, kind: "more", shown: children.length, total: data.total, filtered });
    else if (!data) rows.push(error ? { ...status, kind: "error", error } : { ...status, kind: "loading" });
    else if (filtered && children.length === 0) rows.push({ ...status, kind: "unmatched" });
  };

  add("/", { name: "/", children: null, ephemeral: false }, 1, 1, 1);
  return rows;
}
