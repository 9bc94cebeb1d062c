import { useState } from "preact/hooks";
import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import type { Ensemble } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Badge, Card, type Tone } from "../../components/controls";
import { Loaded } from "../../components/states";
import { t } from "../../i18n";
import type { Parameters } from "../../router";
import { Cause } from "./cause";
import { Doctor } from "./doctor";
import { healthOf, isServing } from "./health";
import { Members } from "./members";
import { Period } from "./period";
import { Picture } from "./picture";
import { samples } from "./samples";
import { Settings } from "./settings";
import { TransferDialog } from "./transfer";

const POLL_MS = 2000;

function lacksLeader({ standalone, leader }: Ensemble): boolean {
  return !standalone && leader === null;
}

async function load(signal: AbortSignal): Promise<Ensemble> {
  const ensemble = await get<Ensemble>("ensemble", {}, signal);
  samples.add(ensemble);
  return ensemble;
}

export function EnsembleView({ parameters }: { parameters: Parameters }) {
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
  const situation = members.map(isServing).join();
  const doctor = <Doctor key="doctor" situation={situation} />;
  const closeDialog = () => {
    setTransferring(false);
    query.reload();
  };
  return (
    <>
      <Loaded query={query}>
        {(ensemble) => (
          <>
            {lacksLeader(ensemble) && <Cause ensemble={ensemble} />}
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
            {lacksLeader(ensemble) && doctor}
            <Period ensemble={ensemble} parameters={parameters} />
            {!lacksLeader(ensemble) && doctor}
            <Settings situation={situation} />
          </>
        )}
      </Loaded>
      {transferring && <TransferDialog candidates={candidates} onClose={closeDialog} />}
    </>
  );
}

function Summary({ ensemble }: { ensemble: Ensemble }) {
  const { members, standalone, tolerated_failures: spare } = ensemble;
  const serving = members.filter(isServing).length;
  let verdict: [Tone, string] = ["warn", t.ensemble.degraded];
  if (members.every((member) => healthOf(member) === "healthy"))
    verdict = ["good", t.ensemble.health.healthy];
  if (lacksLeader(ensemble)) verdict = ["bad", t.ensemble.noLeader];
  return (
    <span class="row">
      <Badge tone={verdict[0]}>{verdict[1]}</Badge>
      {standalone ? t.ensemble.standalone : t.ensemble.serving(serving, members.length)}
      {!standalone && spare !== null && (
        <Badge tone={spare > 0 ? "neutral" : "warn"}>
          {spare > 0 ? t.ensemble.mayFail(spare) : t.ensemble.noneMayFail}
        </Badge>
      )}
    </span>
  );
}
