import { type Access, LOGIN_KINDS, type User } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Badge, Card } from "../../components/controls";
import { Placeholder } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { dateTime } from "../../lib/format";
import { type Open, RemoveDialog } from "./change-dialog";
import { Names } from "./lists";
import { AddUserDialog, GrantUserDialog, PasswordDialog, RevokeUserDialog } from "./user-dialogs";

function hasLogin(user: User): boolean {
  return user.passwords.length > 0 || LOGIN_KINDS.some((kind) => user[kind].length > 0);
}

function Logins({ user }: { user: User }) {
  if (!hasLogin(user)) return <span class="warn-text">{t.users.noLogin}</span>;
  return (
    <ul class="stack tight">
      {[...user.passwords].reverse().map(({ expires_ms, is_expired }, age) => (
        <li key={age}>
          <Badge>{age === 0 ? t.signIn.password : t.users.oldPassword}</Badge>{" "}
          {is_expired ? (
            <span class="warn-text">{t.users.expired}</span>
          ) : (
            expires_ms !== null && t.users.until(dateTime(expires_ms))
          )}
        </li>
      ))}
      {LOGIN_KINDS.flatMap((kind) =>
        user[kind].map((login) => (
          <li key={`${kind} ${login}`}>
            <Badge>{t.users.kinds[kind]}</Badge> <Name text={login} />
          </li>
        )),
      )}
    </ul>
  );
}

export function UsersCard({ access, open }: { access: Access; open: Open }) {
  const roles = access.roles.map(({ name }) => name);
  const columns: Column<User>[] = [
    { title: t.signIn.user, kind: "wide", cell: ({ name }) => <Name text={name} /> },
    { title: t.roles.title, cell: (user) => <Names names={user.roles} /> },
    { title: t.users.logins, kind: "wide", cell: (user) => <Logins user={user} /> },
    {
      title: t.columns.actions,
      kind: "actions",
      cell: (user) => (
        <>
          <ActionButton
            right="write"
            onClick={() =>
              open((onClose) => <PasswordDialog user={user} mode={access.mode} onClose={onClose} />)
            }
          >
            {t.users.newPassword}
          </ActionButton>
          <ActionButton
            right="write"
            onClick={() => open((onClose) => <GrantUserDialog user={user} roles={roles} onClose={onClose} />)}
          >
            {t.access.grant}
          </ActionButton>
          <ActionButton
            right="write"
            unavailable={user.roles.length === 0 && !hasLogin(user) && t.users.nothingToRevoke}
            onClick={() => open((onClose) => <RevokeUserDialog user={user} onClose={onClose} />)}
          >
            {t.access.revoke}
          </ActionButton>
          <ActionButton
            right="write"
            class="danger"
            onClick={() => open((onClose) => <RemoveDialog kind="user" name={user.name} onClose={onClose} />)}
          >
            {t.access.remove}
          </ActionButton>
        </>
      ),
    },
  ];
  return (
    <Card
      title={t.users.title}
      actions={
        <ActionButton
          right="write"
          onClick={() => open((onClose) => <AddUserDialog roles={roles} onClose={onClose} />)}
        >
          {t.users.add}
        </ActionButton>
      }
    >
      {access.users.length === 0 ? (
        <Placeholder title={t.users.none}>
          <p>{t.users.noneHint}</p>
        </Placeholder>
      ) : (
        <Table
          scrolls
          label={t.users.title}
          columns={columns}
          rows={access.users}
          rowKey={({ name }) => name}
        />
      )}
    </Card>
  );
}
