import { useState } from "preact/hooks";
import { call } from "../../api/http";
import { type QueryResult, useAction } from "../../api/query";
import {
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
  const [removing, setRemoving] = useState<Tenant>();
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
          <ActionButton right="operate" class="danger" onClick={() => setRemoving(tenantOf(limit))}>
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
      {removing && <RemoveDialog tenant={removing} onClose={closeDialog} />}
    </Card>
  );
}

function RemoveDialog({ tenant, onClose }: { tenant: Tenant; onClose: () => void }) {
  const action = useAction();
  const work = async () => {
    await call("PUT", "limits", { body: { [tenant.kind]: tenant.name } });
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

export function LimitDialog(props: { tenant: Tenant; limits: Limit[]; onClose: () => void }) {
  const [{ kind, name }, setTenant] = useState(props.tenant);
  const [typed, setTyped] = useState<Partial<Record<LimitKind, string>>>({});
  const action = useAction();
  // A request replaces all limits of its tenant, so the fields start with those that it has.
  const existing = props.limits.find((limit) => limit[kind] === name);
  const text = (limit: LimitKind) => typed[limit] ?? String(existing?.[limit] ?? "");
  const given = LIMIT_KINDS.filter(text);
  const work = async () => {
    const body = { [kind]: name, ...Object.fromEntries(given.map((limit) => [limit, Number(text(limit))])) };
    await call("PUT", "limits", { body });
    announce(t.limits.saved);
    props.onClose();
  };
  return (
    <Dialog
      title={t.limits.set}
      onClose={props.onClose}
      submit={{ label: t.save, action, work, disabled: given.length === 0 }}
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
            onInput={(value) => setTyped({ ...typed, [limit]: value.trim() })}
            pattern="[0-9]{1,15}"
            placeholder={t.limits.unlimited}
          />
        ))}
      </div>
      <Notice>{t.limits.effect}</Notice>
    </Dialog>
  );
}
