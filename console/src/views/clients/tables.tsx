import type { ClientSession, Clients, Load, TenantKind } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Placeholder } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { Name, NodeLink } from "../../components/text";
import { t } from "../../i18n";
import { count, figure, size } from "../../lib/format";
import { href, type Parameters } from "../../router";
import type { Tenant } from "./limits";
import { endpointOf, Identities } from "./session-dialog";

export const FIGURES = {
  reads: (load: Load) => figure(load.reads_per_second),
  writes: (load: Load) => figure(load.writes_per_second),
  bytes: (load: Load) => size(load.bytes_in_per_second + load.bytes_out_per_second),
  limited: (load: Load) => figure(load.delayed_per_second + load.refused_per_second),
  connections: (load: Load) => count(load.connections),
  watches: (load: Load) => count(load.watches),
  ephemerals: (load: Load) => count(load.ephemerals),
};

export type Figure = keyof typeof FIGURES;

function figureColumns(names: Figure[]): Column<Load>[] {
  return names.map((name) => ({ title: t.load[name], kind: "number", cell: FIGURES[name] }));
}

export function Sessions({ sessions, parameters }: { sessions: ClientSession[]; parameters: Parameters }) {
  if (sessions.length === 0)
    return <Placeholder icon="clients" title={parameters.search ? t.noMatch : t.clients.noSessions} />;
  const columns: Column<ClientSession>[] = [
    {
      title: t.columns.session,
      cell: ({ session }) => (
        <a class="mono" href={href("clients", { ...parameters, session })}>
          {session}
        </a>
      ),
    },
    { title: t.columns.address, cell: (session) => <span class="mono">{endpointOf(session)}</span> },
    {
      title: t.columns.identity,
      kind: "wide",
      cell: ({ identities }) => <Identities identities={identities} />,
    },
    { title: t.columns.server, kind: "number", cell: ({ server }) => server },
    ...figureColumns(["reads", "writes", "bytes", "limited", "watches", "ephemerals"]),
  ];
  // A session that has just moved has a row on both servers.
  return (
    <Table
      scrolls
      label={t.columns.sessions}
      columns={columns}
      rows={sessions}
      rowKey={(row) => `${row.session} ${row.server} ${row.port}`}
    />
  );
}

export function Busiest({
  clients,
  kind,
  searched,
  onLimit,
}: {
  clients: Clients;
  kind: TenantKind;
  searched: boolean;
  onLimit: (tenant: Tenant) => void;
}) {
  type Row = Load & Partial<Record<TenantKind, string>>;
  const rows: Row[] = { path: clients.paths, identity: clients.identities, address: clients.addresses }[kind];
  const name = (row: Row) => row[kind] ?? "";
  if (rows.length === 0) return <Placeholder title={searched ? t.noMatch : t.clients.noLoad} />;
  const columns: Column<Row>[] = [
    {
      title: t.columns[kind],
      kind: "wide",
      cell: (row) => (kind === "path" ? <NodeLink path={name(row)} /> : <Name text={name(row)} />),
    },
    ...figureColumns(["reads", "writes", "bytes", "limited", "watches"]),
    ...figureColumns(kind === "path" ? [] : ["connections", "ephemerals"]),
    {
      title: t.columns.actions,
      kind: "actions",
      cell: (row) => (
        <ActionButton right="operate" onClick={() => onLimit({ kind, name: name(row) })}>
          {t.limits.limit}
        </ActionButton>
      ),
    },
  ];
  return <Table scrolls label={t.clients.busiest} columns={columns} rows={rows} rowKey={name} />;
}
