import { useState } from "preact/hooks";
import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import { type SlowRequest, type SlowRequests, STAGES } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Card } from "../../components/controls";
import { SessionLink } from "../../components/session-link";
import { Loaded, MissingServers, Placeholder } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { NodeLink } from "../../components/text";
import { t } from "../../i18n";
import { count, milliseconds, timeOfDay } from "../../lib/format";
import { endpointOf, Identities } from "./session-dialog";
import { ThresholdDialog } from "./threshold-dialog";

const POLL_MS = 5000;
/** A stage with a smaller share of the time is named only in the tooltip. */
const NOTABLE_SHARE = 0.05;

export function SlowCard({ rows }: { rows: string }) {
  const query = useQuery([rows], (signal) => get<SlowRequests>("slow", { rows }, signal), POLL_MS);
  const [editing, setEditing] = useState(false);
  // They differ after a restart of one server.
  const thresholds = [...new Set(query.data?.servers.flatMap(({ threshold_ms }) => threshold_ms ?? []))];
  const columns: Column<SlowRequest>[] = [
    { title: t.columns.time, cell: ({ time }) => timeOfDay(time) },
    {
      title: t.slow.request,
      kind: "wide",
      cell: ({ type, path }) => (
        <span>
          {type} {path && <NodeLink path={path} />}
        </span>
      ),
    },
    {
      title: t.explain.client,
      cell: (request) => (
        <div class="client">
          <div>
            <Identities identities={request.identities} />{" "}
            <span class="mono muted">{endpointOf(request)}</span>
          </div>
          <SessionLink session={request.session} />
        </div>
      ),
    },
    { title: t.columns.server, kind: "number", cell: ({ server }) => server },
    {
      title: t.slow.total,
      kind: "number",
      cell: ({ total_ms }) => <strong>{milliseconds(total_ms)}</strong>,
    },
    { title: t.slow.stages, cell: (request) => <Stages request={request} /> },
  ];
  const actions = query.data && (
    <>
      <span class="muted small">{t.slow.scope(thresholds.map(count).join(" / "))}</span>
      <ActionButton right="operate" onClick={() => setEditing(true)}>
        {t.slow.change}
      </ActionButton>
    </>
  );
  const closeDialog = () => {
    setEditing(false);
    query.reload();
  };
  return (
    <Card title={t.slow.title} actions={actions}>
      <Loaded query={query}>
        {({ servers, requests }) => (
          <>
            {requests.length === 0 ? (
              <Placeholder icon="check" title={t.slow.none} />
            ) : (
              <Table
                scrolls
                label={t.slow.title}
                columns={columns}
                rows={requests}
                rowKey={(_, index) => index}
              />
            )}
            <MissingServers servers={servers} text={t.slow.missing} />
          </>
        )}
      </Loaded>
      {editing && <ThresholdDialog current={thresholds[0]} onClose={closeDialog} />}
    </Card>
  );
}

function Stages({ request }: { request: SlowRequest }) {
  const stages = STAGES.map((stage, index) => ({
    colour: `series-${index}`,
    share: request.stages[stage] / (request.total_ms || 1),
    text: `${t.slow.stageNames[stage]} ${milliseconds(request.stages[stage])}`,
  }));
  return (
    <div class="stages" title={stages.map(({ text }) => text).join("\n")}>
      <div class="bar">
        {stages.map(({ colour, share }) => (
          <span key={colour} class={colour} style={{ width: `${100 * share}%` }} />
        ))}
      </div>
      <ul class="legend">
        {stages
          .filter(({ share }) => share >= NOTABLE_SHARE)
          .map(({ colour, text }) => (
            <li key={colour} class={colour}>
              {text}
            </li>
          ))}
      </ul>
    </div>
  );
}
