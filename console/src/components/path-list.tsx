import type { PlannedPaths } from "../api/types";
import { t } from "../i18n";
import { count } from "../lib/format";
import { SCROLLABLE } from "./scrollable";
import { Name } from "./text";

/** The first paths of `total` nodes. */
export function PathList({ paths = [], total }: { paths?: string[]; total: number }) {
  if (paths.length === 0) return null;
  return (
    <ul class="paths" {...SCROLLABLE}>
      {paths.map((path) => (
        <li key={path}>
          <Name text={path} />
        </li>
      ))}
      {total > paths.length && <li class="muted">{t.andMore(count(total - paths.length))}</li>}
    </ul>
  );
}

const KINDS = ["overwritten", "created", "kept"] as const;

/** What a dry run would overwrite, create and leave different. */
export function PlannedPathLists({
  plan,
}: {
  plan: { paths?: PlannedPaths } & Record<(typeof KINDS)[number], number>;
}) {
  return (
    <>
      {KINDS.filter((kind) => plan.paths?.[kind]?.length).map((kind) => (
        <div key={kind} class="stack tight">
          <span class="muted small">{t.plan[kind]}</span>
          <PathList paths={plan.paths?.[kind]} total={plan[kind]} />
        </div>
      ))}
    </>
  );
}
