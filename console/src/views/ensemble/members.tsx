import type { Ensemble, Member } from "../../api/types";
import { Badge } from "../../components/controls";
import { ServerText } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { count, size } from "../../lib/format";
import { healthOf, isServing, TONE_OF_HEALTH } from "./health";

export function Members({ ensemble }: { ensemble: Ensemble }) {
  const known = (
    title: string,
    value: (member: Member) => string | number | null | undefined,
    format = count,
  ): Column<Member> => ({
    title,
    kind: "number",
    cell: (member) => {
      const told = value(member);
      if (told != null) return typeof told === "string" ? <span class="mono">{told}</span> : format(told);
      return isServing(member) ? (
        <span class="muted" title={t.ensemble.notTold}>
          {t.unknown}
        </span>
      ) : (
        "–"
      );
    },
  });
  const columns: Column<Member>[] = [
    {
      title: t.columns.server,
      kind: "wide",
      cell: (member) => <Identity member={member} ensemble={ensemble} />,
    },
    { title: t.columns.role, cell: ({ role }) => t.ensemble.roles[role] },
    {
      title: t.columns.health,
      cell: (member) => (
        <Badge tone={TONE_OF_HEALTH[healthOf(member)]}>{t.ensemble.health[healthOf(member)]}</Badge>
      ),
    },
    known(t.columns.lag, (member) => (isServing(member) ? member.lag : null)),
    known("Zxid", ({ zxid }) => zxid),
    known(t.columns.sessions, ({ counters }) => counters?.connections),
    known(t.columns.nodes, ({ counters }) => counters?.nodes),
    known(t.columns.memory, ({ counters }) => counters?.memory_bytes, size),
  ];
  return (
    <Table label={t.ensemble.servers} columns={columns} rows={ensemble.members} rowKey={({ id }) => id} />
  );
}

function Identity({ member, ensemble }: { member: Member; ensemble: Ensemble }) {
  return (
    <div>
      <div class="row">
        <strong>{ensemble.standalone ? t.ensemble.thisServer : t.server(member.id)}</strong>
        {!ensemble.standalone && member.id === ensemble.server && <Badge>{t.ensemble.thisServer}</Badge>}
        {member.implementation === "java" && <Badge tone="accent">Java</Badge>}
      </div>
      <div class="muted small" title={member.address ?? undefined}>
        <Name text={hostAndPort(member.address) ?? ""} />
      </div>
      {member.version && (
        <div class="muted small" title={member.version}>
          <Name text={withoutCommit(member.version)} />
        </div>
      )}
      {member.problem && <ServerText text={member.problem} />}
    </div>
  );
}

function withoutCommit(version: string): string {
  return version.replace(/-[0-9a-f]{7,}\b.*/, "");
}

/** The host of a `server.N` line, with its client port if the line has one. */
function hostAndPort(line: string | null): string | undefined {
  const host = line?.match(/^(\[.*?\]|[^:;]*)/)?.[0];
  const port = line?.match(/;(?:.*:)?(\d+)$/)?.[1];
  return port ? `${host}:${port}` : host;
}
