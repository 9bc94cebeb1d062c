import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import type { AccessMode, Refusal, ServerRefusals } from "../../api/types";
import { Card } from "../../components/controls";
import { Loaded, MissingServers, Placeholder } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { count } from "../../lib/format";
import { Names } from "./lists";

const POLL_MS = 5000;

type Row = Refusal & { server: number };

export function RefusalsCard({ mode }: { mode: AccessMode }) {
  const query = useQuery(
    [mode],
    (signal) => get<{ servers: ServerRefusals[] }>("access/refusals", {}, signal),
    POLL_MS,
  );
  const title = mode === "enabled" ? t.refusals.refused : t.refusals.wouldRefuse;
  return (
    <Card title={title}>
      <Loaded query={query}>{({ servers }) => <Refusals title={title} servers={servers} />}</Loaded>
    </Card>
  );
}

function Refusals({ title, servers }: { title: string; servers: ServerRefusals[] }) {
  const rows = servers
    .flatMap(({ id, refusals }) => refusals.map((refusal): Row => ({ ...refusal, server: id })))
    .sort((first, second) => second.count - first.count);
  const unlisted = servers.reduce((sum, server) => sum + server.unlisted_refusals, 0);
  const columns: Column<Row>[] = [
    {
      title: t.columns.identity,
      kind: "wide",
      cell: ({ identities }) => (identities.length ? <Names names={identities} /> : t.clients.anonymous),
    },
    { title: t.columns.address, cell: ({ address }) => address },
    { title: t.refusals.what, cell: ({ action }) => (action === "login" ? t.refusals.login : action) },
    { title: t.columns.path, kind: "wide", cell: ({ path }) => path && <Name text={path} /> },
    { title: t.refusals.count, kind: "number", cell: (row) => count(row.count) },
  ];
  if (servers.length > 1)
    columns.push({ title: t.columns.server, kind: "number", cell: ({ server }) => server });
  return (
    <>
      <MissingServers servers={servers} text={t.refusals.missing} />
      {rows.length === 0 ? (
        <Placeholder title={t.refusals.none} />
      ) : (
        <Table
          scrolls
          label={title}
          columns={columns}
          rows={rows}
          rowKey={(row) => JSON.stringify({ ...row, count: 0 })}
        />
      )}
      <p class="row muted small">
        <span>{t.refusals.since}</span>
        {unlisted > 0 && <span>{t.refusals.unlisted(unlisted)}</span>}
      </p>
    </>
  );
}
