import type { ComponentChildren } from "preact";
import type { Contender, Instance, Lock, Service } from "../../api/types";
import { Badge } from "../../components/controls";
import { SessionLink } from "../../components/session-link";
import { type Column, Table } from "../../components/table";
import { Name, NodeLink, spelledOut } from "../../components/text";
import { t } from "../../i18n";
import { count, dateTime } from "../../lib/format";
import { nameOf } from "../../lib/paths";

function Group(props: {
  path: string;
  summary: ComponentChildren;
  unlisted: number;
  children: ComponentChildren;
}) {
  return (
    <article class="group">
      <header class="row">
        <h3>
          <NodeLink path={props.path} />
        </h3>
        {props.summary}
      </header>
      {props.children}
      {props.unlisted > 0 && <p class="muted small">{t.andMore(count(props.unlisted))}</p>}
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
  const holders = lock.contenders.length - waiting.length;
  const summary = (
    <span class="muted small">
      {t.locks.kinds[lock.kind]} · {t.locks.waiting(count(lock.total - holders))}
    </span>
  );
  return (
    <Group path={lock.path} summary={summary} unlisted={lock.total - lock.contenders.length}>
      <Table
        label={spelledOut(lock.path)}
        columns={columns}
        rows={lock.contenders}
        rowKey={({ path }) => path}
      />
    </Group>
  );
}

export function ServiceGroup({ service }: { service: Service }) {
  const endpoint = ({ address, port, ssl_port }: Instance) => {
    const host = address?.includes(":") ? `[${address}]` : (address ?? "");
    return (
      [port !== null && `${host}:${port}`, ssl_port !== null && `${host}:${ssl_port} (TLS)`]
        .filter(Boolean)
        .join(", ") || host
    );
  };
  const columns: Column<Instance>[] = [
    { title: t.columns.address, kind: "wide", cell: (instance) => <Name text={endpoint(instance)} /> },
    {
      title: t.locks.instance,
      kind: "wide",
      cell: ({ id }) => <NodeLink path={`${service.path}/${id}`} text={id} />,
    },
    { title: t.locks.registered, cell: ({ registered }) => dateTime(registered) },
    { title: t.columns.session, cell: ({ session }) => <SessionLink session={session} /> },
  ];
  const summary = <span class="muted small">{t.locks.instances(service.total)}</span>;
  return (
    <Group path={service.path} summary={summary} unlisted={service.total - service.instances.length}>
      <Table
        label={spelledOut(service.path)}
        columns={columns}
        rows={service.instances}
        rowKey={({ id }) => id}
      />
    </Group>
  );
}
