import { useState } from "preact/hooks";
import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import { type Clients, type Limits, TENANT_KINDS } from "../../api/types";
import { Card, Checkbox, Choice, Facts, Select } from "../../components/controls";
import { FilterField } from "../../components/filter-field";
import { Loaded, MissingServers } from "../../components/states";
import { t } from "../../i18n";
import { amend, navigate, type Parameters } from "../../router";
import { LimitDialog, LimitsCard, type Tenant } from "./limits";
import { SessionDialog } from "./session-dialog";
import { SlowCard } from "./slow";
import { Busiest, FIGURES, type Figure, Sessions } from "./tables";

const POLL_MS = 3000;
const SORTS = ["requests", "reads", "writes", "bytes", "watches", "ephemerals"] as const;
const ROWS = ["20", "50", "200"] as const;

export function ClientsView({ parameters }: { parameters: Parameters }) {
  const sort = SORTS.find((known) => known === parameters.sort) ?? SORTS[0];
  const rows = ROWS.find((known) => known === parameters.rows) ?? ROWS[0];
  const by = TENANT_KINDS.find((known) => known === parameters.by) ?? "path";
  const { session, search } = parameters;
  const update = (changed: Parameters) => navigate("clients", { ...parameters, ...changed });

  // A session that a link names may be idle, so the longest list is asked for.
  const asked = session ? ROWS[2] : rows;
  const clients = useQuery(
    [sort, asked, search],
    (signal) => get<Clients>("clients", { sort, search, rows: asked }, signal),
    POLL_MS,
  );
  const permitted = clients.error?.code !== "not_administrator";
  const limits = useQuery([], (signal) => get<Limits>("limits", {}, signal), 3 * POLL_MS);
  const [tenant, setTenant] = useState<Tenant>();
  const closeLimit = () => {
    setTenant(undefined);
    limits.reload();
  };
  // Back must not open the dialog again.
  const closeSession = () => amend({ session: undefined });
  const [withConsoles, setWithConsoles] = useState(false);

  return (
    <>
      {permitted && (
        <div class="row toolbar">
          <FilterField label={t.clients.search} value={search} onChange={(search) => amend({ search })} />
          <Select
            label={t.clients.sort}
            options={SORTS.map((value) => ({ value, label: t.load[value] }))}
            value={sort}
            onChange={(sort) => update({ sort })}
          />
          <Select
            label={t.clients.rows}
            options={ROWS.map((value) => ({ value, label: value }))}
            value={rows}
            onChange={(rows) => update({ rows })}
          />
        </div>
      )}
      <Loaded query={clients}>
        {(data) => (
          <>
            <MissingServers servers={data.servers} text={t.clients.missing} />
            <div class="card totals">
              <Facts
                facts={(Object.keys(FIGURES) as Figure[]).map((name) => [
                  t.load[name],
                  FIGURES[name](data.total),
                ])}
              />
            </div>
            <Card
              title={t.columns.sessions}
              actions={
                <Checkbox label={t.clients.withConsoles} checked={withConsoles} onChange={setWithConsoles} />
              }
            >
              <Sessions
                sessions={data.sessions.filter((row) => withConsoles || !row.console)}
                parameters={parameters}
              />
              {data.sessions.length >= Number(asked) && (
                <p class="muted small">{t.clients.firstRows(data.sessions.length)}</p>
              )}
            </Card>
            <Card
              title={t.clients.busiest}
              actions={
                <Choice
                  label={t.clients.busiest}
                  options={TENANT_KINDS.map((value) => ({ value, label: t.clients.kinds[value] }))}
                  value={by}
                  onChange={(by) => update({ by })}
                />
              }
            >
              <Busiest clients={data} kind={by} searched={Boolean(search)} onLimit={setTenant} />
            </Card>
          </>
        )}
      </Loaded>
      {permitted && <SlowCard rows={rows} />}
      <LimitsCard query={limits} onEdit={setTenant} />
      {tenant && <LimitDialog tenant={tenant} onClose={closeLimit} />}
      {session && (clients.data || clients.error) && (
        <SessionDialog
          session={session}
          listed={clients.data?.sessions.find((row) => row.session === session)}
          onLimit={(tenant) => {
            closeSession();
            setTenant(tenant);
          }}
          onClose={closeSession}
        />
      )}
    </>
  );
}
