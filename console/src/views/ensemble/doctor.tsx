import { useEffect } from "preact/hooks";
import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import type { Diagnosis, Finding } from "../../api/types";
import { Badge, Card, type Tone } from "../../components/controls";
import { Loaded, Placeholder, ServerText } from "../../components/states";
import { Name, Text } from "../../components/text";
import { t } from "../../i18n";
import { timeOfDay } from "../../lib/format";

const RECHECK_MS = 5000;
const TONES: Record<Finding["weight"], Tone> = { broken: "bad", risk: "warn", hint: "neutral" };

/**
 * A diagnosis is costly. It is made when the view opens, on request, when `situation` changes, and again
 * while something is broken.
 */
export function Doctor({ situation }: { situation: string }) {
  const query = useQuery([situation], (signal) => get<Diagnosis>("doctor", {}, signal));
  const isBroken = query.data?.findings.some(({ weight }) => weight === "broken");
  useEffect(() => {
    const timer = isBroken ? setTimeout(query.reload, RECHECK_MS) : undefined;
    return () => clearTimeout(timer);
  }, [query.data]);
  const actions = query.data && (
    <>
      <span class="muted small">{t.doctor.checkedAt(timeOfDay(query.data.time))}</span>
      <button type="button" aria-busy={query.loading} onClick={query.reload}>
        {query.loading && <span class="spinner" />}
        {t.doctor.again}
      </button>
    </>
  );
  return (
    <Card title={t.doctor.title} actions={actions}>
      <Loaded query={query}>
        {({ findings, not_seen }) => (
          <>
            {findings.length === 0 && <Placeholder icon="check" title={t.doctor.nothing} />}
            <div>
              {findings.map((finding) => (
                <Item key={`${finding.check} ${finding.place}`} finding={finding} />
              ))}
            </div>
            {not_seen.length > 0 && (
              <div class="muted small">
                {t.doctor.notChecked}
                {not_seen.map((text) => (
                  <ServerText key={text} text={text} />
                ))}
              </div>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Item({ finding }: { finding: Finding }) {
  return (
    <details class="finding" open={finding.weight === "broken"}>
      <summary>
        <Badge tone={TONES[finding.weight]}>{t.doctor.weights[finding.weight]}</Badge>{" "}
        <strong class="mono">{finding.check}</strong>{" "}
        <span lang="en">
          <Text text={finding.what} />
        </span>
      </summary>
      <dl>
        <dt>{t.doctor.place}</dt>
        <dd>
          <Name text={finding.place} />
        </dd>
        <dt>{t.doctor.why}</dt>
        <dd lang="en">{finding.why}</dd>
        {finding.fix && (
          <>
            <dt>{t.doctor.fix}</dt>
            <dd lang="en">{finding.fix}</dd>
          </>
        )}
        {finding.next && (
          <>
            <dt>{t.doctor.next}</dt>
            <dd>
              <code>
                <Text text={finding.next} />
              </code>
            </dd>
          </>
        )}
      </dl>
    </details>
  );
}
