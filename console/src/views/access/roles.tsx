import type { AccessRole } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Card } from "../../components/controls";
import { Placeholder } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { Name, NodeLink } from "../../components/text";
import { t } from "../../i18n";
import { type Open, RemoveDialog } from "./change-dialog";
import { Names, Permissions } from "./lists";
import { GrantRoleDialog, RevokeRoleDialog } from "./role-dialogs";

/** The table of users has them all. */
const LISTED_USERS = 10;

export function RolesCard({ roles, open }: { roles: AccessRole[]; open: Open }) {
  const grant = (role?: AccessRole) =>
    open((onClose) => <GrantRoleDialog role={role} roles={roles} onClose={onClose} />);
  const columns: Column<AccessRole>[] = [
    { title: t.columns.role, kind: "wide", cell: ({ name }) => <Name text={name} /> },
    {
      title: t.roles.grants,
      kind: "wide",
      cell: ({ grants }) => (
        <ul class="stack tight">
          {grants.map(({ path, permissions }) => (
            <li key={path} class="row">
              <NodeLink path={path} />
              <Permissions letters={permissions} />
            </li>
          ))}
          {grants.length === 0 && <li class="muted">{t.access.none}</li>}
        </ul>
      ),
    },
    { title: t.roles.capabilities, cell: ({ capabilities }) => <Names names={capabilities} /> },
    { title: t.users.title, cell: ({ users }) => <Names names={users} most={LISTED_USERS} /> },
    {
      title: t.columns.actions,
      kind: "actions",
      cell: (role) => (
        <>
          <ActionButton right="write" onClick={() => grant(role)}>
            {t.access.grant}
          </ActionButton>
          <ActionButton
            right="write"
            unavailable={role.grants.length + role.capabilities.length === 0 && t.roles.nothingToRevoke}
            onClick={() => open((onClose) => <RevokeRoleDialog role={role} onClose={onClose} />)}
          >
            {t.access.revoke}
          </ActionButton>
          <ActionButton
            right="write"
            class="danger"
            onClick={() => open((onClose) => <RemoveDialog kind="role" name={role.name} onClose={onClose} />)}
          >
            {t.access.remove}
          </ActionButton>
        </>
      ),
    },
  ];
  return (
    <Card
      title={t.roles.title}
      actions={
        <ActionButton right="write" onClick={() => grant()}>
          {t.roles.add}
        </ActionButton>
      }
    >
      {roles.length === 0 ? (
        <Placeholder title={t.roles.none}>
          <p>{t.roles.noneHint}</p>
        </Placeholder>
      ) : (
        <Table scrolls label={t.roles.title} columns={columns} rows={roles} rowKey={({ name }) => name} />
      )}
    </Card>
  );
}
