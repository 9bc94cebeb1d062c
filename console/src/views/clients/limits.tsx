import { useState } from "preact/hooks";
import { call, get } from "../../api/http";
import { type QueryResult, useAction, useQuery } from "../../api/query";
import {
  type Clients,
  LIMIT_KINDS,
  type Limit,
  type LimitKind,
  type Limits,
  TENANT_KINDS,
  type TenantKind,
} from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { announce } from "../../components/announcement";
import { Badge, Card, Field, Select } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { Loaded, Notice, Placeholder, Warnings } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { count } from "../../lib/format";

export interface Tenant {
  kind: TenantKind;
  name: string;
}

const EXAMPLES: Record<TenantKind, string> = {
  path: "/app",
  identity: "digest:billing",
  address: "10.1.0.0/16",
};

function tenantOf(limit: Limit): Tenant {
  const kind = TENANT_KINDS.find((kind) => limit[kind] !== undefined) ?? "path";
  return { kind, name: limit[kind] ?? "" };
}

function TenantName({ tenant }: { tenant: Tenant }) {
  return (
    <span>
      <Badge>{t.columns[tenant.kind]}</Badge> <Name text={tenant.name} />
    </span>
  );
}

export function LimitsCard({
  query,
  onEdit,
}: {
  query: QueryResult<Limits>;
  onEdit: (tenant: Tenant) => void;
}) {
  const [removing, setRemoving] = useState<Limit>();
  const columns: Column<Limit>[] = [
    { title: t.limits.tenant, kind: "wide", cell: (limit) => <TenantName tenant={tenantOf(limit)} /> },
    ...LIMIT_KINDS.map(
      (kind): Column<Limit> => ({ title: t.load[kind], kind: "number", cell: (limit) => count(limit[kind]) }),
    ),
    {
      title: t.columns.actions,
      kind: "actions",
      cell: (limit) => (
        <>
          <ActionButton right="operate" onClick={() => onEdit(tenantOf(limit))}>
            {t.limits.edit}
          </ActionButton>
          <ActionButton right="operate" class="danger" onClick={() => setRemoving(limit)}>
            {t.limits.remove}
          </ActionButton>
        </>
      ),
    },
  ];
  const closeDialog = () => {
    setRemoving(undefined);
    query.reload();
  };
  return (
    <Card
      title={t.limits.title}
      actions={
        <ActionButton right="operate" onClick={() => onEdit({ kind: "path", name: "" })}>
          {t.limits.set}
        </ActionButton>
      }
    >
      <Loaded query={query}>
        {({ limits, ignored }) => (
          <>
            {limits.length === 0 ? (
              <Placeholder title={t.limits.none}>
                <p>{t.limits.noneHint}</p>
              </Placeholder>
            ) : (
              <Table
                label={t.limits.title}
                columns={columns}
                rows={limits}
                rowKey={(limit) => JSON.stringify(tenantOf(limit))}
              />
            )}
            <Warnings warnings={ignored} />
          </>
        )}
      </Loaded>
      {removing && <RemoveDialog limit={removing} onClose={closeDialog} />}
    </Card>
  );
}

/** Changes only the limits that are named, so that those which the user has not seen stay. */
function change({ kind, name }: Tenant, limits: [LimitKind, string][]): Promise<unknown> {
  return call("PUT", "limits", {
    query: { merge: true },
    body: { [kind]: name, ...Object.fromEntries(limits) },
  });
}

/** Whether a connected client has the identity. If that is unknown, nothing is said against it. */
async function isInUse(name: string): Promise<boolean> {
  const clients = await get<Clients>("clients", { search: name, rows: 200 }).catch(() => undefined);
  const matches = ({ identity }: { identity: string }) => identity === name || identity.endsWith(`:${name}`);
  return clients?.identities.some(matches) ?? true;
}

function RemoveDialog({ limit, onClose }: { limit: Limit; onClose: () => void }) {
  const tenant = tenantOf(limit);
  const action = useAction();
  const work = async () => {
    const shown = LIMIT_KINDS.filter((kind) => limit[kind] !== undefined);
    await change(
      tenant,
      shown.map((kind) => [kind, "off"]),
    );
    announce(t.limits.removed);
    onClose();
  };
  return (
    <Dialog
      title={t.limits.removeTitle}
      onClose={onClose}
      submit={{ label: t.limits.remove, action, work, danger: true }}
    >
      <p>
        <TenantName tenant={tenant} />
      </p>
      <p>{t.limits.removeEffect}</p>
    </Dialog>
  );
}

export function LimitDialog(props: { tenant: Tenant; onClose: () => void }) {
  const [{ kind, name }, setTenant] = useState(props.tenant);
  const [typed, setTyped] = useState<Partial<Record<LimitKind, string>>>({});
  const action = useAction();
  // A stored name is taken as it is, but a blank around a typed one is a slip.
  const tenant = { kind, name: name === props.tenant.name ? name : name.trim() };
  // Only the server knows which spellings mean the same tenant.
  const stored = useQuery([kind, tenant.name], async (signal) =>
    tenant.name ? get<Limits>("limits", { [kind]: tenant.name }, signal) : undefined,
  );
  const text = (limit: LimitKind) => typed[limit] ?? String(stored.data?.limits[0]?.[limit] ?? "");
  const changed = LIMIT_KINDS.filter((limit) => typed[limit] !== undefined);
  const work = async () => {
    await change(
      tenant,
      changed.map((limit) => [limit, text(limit).trim() || "off"]),
    );
    announce(kind !== "identity" || (await isInUse(tenant.name)) ? t.limits.saved : t.limits.unmatched);
    props.onClose();
  };
  return (
    <Dialog
      title={t.limits.set}
      onClose={props.onClose}
      submit={{ label: t.save, action, work, disabled: changed.length === 0 }}
    >
      <div class="pair">
        <Select
          label={t.limits.tenant}
          options={TENANT_KINDS.map((value) => ({ value, label: t.columns[value] }))}
          value={kind}
          onChange={(kind) => setTenant({ kind, name })}
        />
        <Field
          label={t.columns[kind]}
          value={name}
          onInput={(name) => setTenant({ kind, name })}
          required
          placeholder={EXAMPLES[kind]}
        />
        {LIMIT_KINDS.map((limit) => (
          <Field
            key={limit}
            label={t.load[limit]}
            value={text(limit)}
            onInput={(value) => setTyped({ ...typed, [limit]: value })}
            placeholder={t.limits.unlimited}
          />
        ))}
      </div>
      <Notice>{t.limits.effect}</Notice>
    </Dialog>
  );
}
