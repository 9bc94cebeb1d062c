import type { Change } from "../../api/types";
import { Badge, type Tone } from "../../components/controls";
import { t } from "../../i18n";

const TONES: Record<Change["type"], Tone> = {
  initial: "neutral",
  create: "good",
  setData: "accent",
  setACL: "warn",
  delete: "bad",
  reconfig: "warn",
};

export function ChangeBadge({ change }: { change: Change }) {
  const { nodes = 1 } = change;
  const remark = change.cause ? t.history.causes[change.cause] : change.ephemeral && t.tree.ephemeral;
  return (
    <span>
      <Badge tone={TONES[change.type]}>{t.history.types[change.type]}</Badge>
      {nodes > 1 && <strong class="small"> {t.history.nodes(nodes)}</strong>}
      {remark && <span class="muted small"> {remark}</span>}
    </span>
  );
}
