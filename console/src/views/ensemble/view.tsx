import { useState } from "preact/hooks";
import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import type { Counter, Ensemble } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Badge, Card, type Tone } from "../../components/controls";
import { Loaded } from "../../components/states";
import { t } from "../../i18n";
import { Chart } from "./chart";
import { Doctor } from "./doctor";
import { healthOf, isServing } from "./health";
import { Members } from "./members";
import { Picture } from "./picture";
import { MEASURES, type Measure, samples } from "./samples";
import { TransferDialog } from "./transfer";

const POLL_MS = 2000;

/** The counter without which a measure is unknown. */
const SOURCES: Record<Measure, Counter> = {
  requests: "requests",
  latency: "latency_count",
  sync: "sync_count",
  sessions: "connections",
  memory: "memory_bytes",
};

async function load(signal: AbortSignal): Promise<Ensemble> {
  const ensemble = await get<Ensemble>("ensemble", {}, signal);
  samples.add(ensemble);
  return ensemble;
}

export function EnsembleView() {
  const query = useQuery([], load, POLL_MS);
  const [transferring, setTransferring] = useState(false);
  const members = query.data?.members ?? [];
  const candidates = members.filter(({ role, voter }) => role === "follower" && voter);
  const transfer = (
    <ActionButton
      right="operate"
      unavailable={candidates.length === 0 && t.ensemble.noCandidate}
      onClick={() => setTransferring(true)}
    >
      {t.ensemble.transfer}
    </ActionButton>
  );
  const closeDialog = () => {
    setTransferring(false);
    query.reload();
  };
  return (
    <>
      <Loaded query={query}>
        {(ensemble) => (
          <>
            <Card title={<Summary ensemble={ensemble} />} actions={!ensemble.standalone && transfer}>
              <div class="overview">
                <Picture ensemble={ensemble} />
                <div class="stack">
                  <Members ensemble={ensemble} />
                  {members.some(({ implementation }) => implementation === "java") && (
                    <p class="muted small">{t.ensemble.javaNote}</p>
                  )}
                </div>
              </div>
            </Card>
            <div class="charts">
              {MEASURES.map((measure) => (
                <Chart
                  key={measure}
                  measure={measure}
                  servers={members.map(({ id }) => id)}
                  silent={members
                    .filter((member) => isServing(member) && member.counters?.[SOURCES[measure]] == null)
                    .map(({ id }) => id)}
                  points={samples.points}
                />
              ))}
            </div>
            <Doctor situation={members.map(isServing).join()} />
          </>
        )}
      </Loaded>
      {transferring && <TransferDialog candidates={candidates} onClose={closeDialog} />}
    </>
  );
}

function Summary({ ensemble }: { ensemble: Ensemble }) {
  const { members, standalone, leader } = ensemble;
  const serving = members.filter(isServing).length;
  let verdict: [Tone, string] = ["warn", t.ensemble.degraded];
  if (members.every((member) => healthOf(member) === "healthy"))
    verdict = ["good", t.ensemble.health.healthy];
  if (!standalone && leader === null) verdict = ["bad", t.ensemble.noLeader];
  return (
    <span class="row">
      <Badge tone={verdict[0]}>{verdict[1]}</Badge>
      {standalone ? t.ensemble.standalone : t.ensemble.serving(serving, members.length)}
    </span>
  );
}
