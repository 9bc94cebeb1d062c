import type { Ensemble } from "../../api/types";
import { Card } from "../../components/controls";
import { ServerText } from "../../components/states";
import { t } from "../../i18n";

/** Why there is no leader, as far as the members' states tell. Unlike the findings, it needs no administrator. */
export function Cause({ ensemble }: { ensemble: Ensemble }) {
  const voters = ensemble.members.filter(({ voter }) => voter);
  const silent = voters.filter(({ role }) => role === "unreachable" || role === "unknown");
  const answering = voters.length - silent.length;
  const needed = ensemble.quorum_size;
  let advice = t.cause.undecided;
  if (needed === null && silent.length > 0) advice = t.cause.groups;
  if (needed !== null && answering < needed) advice = t.cause.tooFew(needed, needed - answering);
  return (
    <Card title={t.cause.title}>
      <p>
        <strong>{t.cause.answering(answering, voters.length)}</strong>
        {t.sentenceGap}
        {advice}
      </p>
      {silent.map(({ id, problem }) => (
        <p key={id}>
          {t.cause.silent(id)}
          <ServerText text={problem ?? ""} />
        </p>
      ))}
    </Card>
  );
}
