import type { Contender, Instance, Lock, Service } from "../../api/types";
import { Badge } from "../../components/controls";
import { SessionLink } from "../../components/session-link";
import { type Column, Table } from "../../components/table";
import { Name, NodeLink, spelledOut } from "../../components/text";
import { t } from "../../i18n";
import { count, dateTime } from "../../lib/format";
import { nameOf } from "../../lib/paths";
import { endpointsOf, waitersOf } from "./recipes";

interface GroupProps<Row> {
  path: string;
  summary: string;
  total: number;
  rows: Row[];
  columns: Column<Row>[];
  rowKey: (row: Row) => string;
}

function Group<Row>({ path, summary, total, ...table }: GroupProps<Row>) {
  const listed = table.rows.length;
  return (
    <article class="group">
      <header class="row">
        <h3>
          <NodeLink path={path} />
        </h3>
        <span class="muted small">{summary}</span>
      </header>
      {listed > 0 && <Table scrolls label={spelledOut(path)} {...table} />}
      {total > listed && (
        <p class="muted small">{listed > 0 ? t.andMore(count(total - listed)) : t.locks.unlisted(total)}</p>
      )}
    </article>
  );
}

export function LockGroup({ lock }: { lock: Lock }) {
  const election = lock.kind === "election";
  const waiting = lock.contenders.filter(({ holder }) => !holder);
  const state = (contender: Contender) => {
    if (contender.holder) return <Badge tone="good">{election ? t.locks.leads : t.locks.holds}</Badge>;
    return <Badge>{t.locks.waits(waiting.indexOf(contender) + 1)}</Badge>;
  };
  const mode = ({ kind }: Contender) =>
    (kind === "read" || kind === "write") && <span class="muted small"> {t.locks[kind]}</span>;
  const columns: Column<Contender>[] = [
    {
      title: t.columns.state,
      cell: (contender) => (
        <span>
          {state(contender)}
          {mode(contender)}
        </span>
      ),
    },
    {
      title: t.locks.who,
      kind: "wide",
      cell: ({ path, identity }) => <NodeLink path={path} text={identity || nameOf(path)} />,
    },
    { title: t.locks.since, cell: ({ created }) => dateTime(created) },
    { title: t.columns.session, cell: ({ session }) => <SessionLink session={session} /> },
    { title: t.locks.token, kind: "number", cell: ({ token }) => <span class="mono">{token}</span> },
  ];
  const kind = t.locks.kinds[lock.kind];
  const summary = lock.contenders.length > 0 ? `${kind} · ${t.locks.waiting(count(waitersOf(lock)))}` : kind;
  return (
    <Group
      path={lock.path}
      summary={summary}
      total={lock.total}
      columns={columns}
      rows={lock.contenders}
      rowKey={({ path }) => path}
    />
  );
}

export function ServiceGroup({ service }: { service: Service }) {
  const columns: Column<Instance>[] = [
    { title: t.columns.address, kind: "wide", cell: (instance) => <Name text={endpointsOf(instance)} /> },
    {
      title: t.locks.instance,
      kind: "wide",
      cell: ({ id }) => <NodeLink path={`${service.path}/${id}`} text={id} />,
    },
    { title: t.locks.registered, cell: ({ registered }) => dateTime(registered) },
    { title: t.columns.session, cell: ({ session }) => <SessionLink session={session} /> },
  ];
  return (
    <Group
      path={service.path}
      summary={t.locks.instances(service.total)}
      total={service.total}
      columns={columns}
      rows={service.instances}
      rowKey={({ id }) => id}
    />
  );
}
