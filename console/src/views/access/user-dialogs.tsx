import { useState } from "preact/hooks";
import { forgetPassword } from "../../api/credentials";
import { type AccessMode, LOGIN_KINDS, type LoginKind, type User, type UserItems } from "../../api/types";
import { announce } from "../../components/announcement";
import { Field } from "../../components/controls";
import { Notice } from "../../components/states";
import { t } from "../../i18n";
import { useSession } from "../../session";
import { ChangeDialog } from "./change-dialog";
import { Checkboxes } from "./checkboxes";
import { Duration, NO_PASSWORD, PasswordFields } from "./password-fields";

const NO_ITEMS: UserItems = { roles: [], sasl: [], certificates: [], addresses: [] };
const EXAMPLES: Record<LoginKind, string> = {
  sasl: "kafka@EXAMPLE.COM",
  certificates: "CN=app,O=Example",
  addresses: "10.1.0.0/16",
};

function isEmpty(items: UserItems): boolean {
  return Object.values(items).every((list) => list.length === 0);
}

/** The fields for roles and for one login of each kind, and what they hold. */
function useItemFields(available: string[]) {
  const [roles, setRoles] = useState<string[]>([]);
  const [typed, setTyped] = useState<Partial<Record<LoginKind, string>>>({});
  const items = { ...NO_ITEMS, roles };
  for (const kind of LOGIN_KINDS) items[kind] = [typed[kind]?.trim() ?? ""].filter(Boolean);
  const loginFields = LOGIN_KINDS.map((kind) => (
    <Field
      key={kind}
      label={t.users.kinds[kind]}
      value={typed[kind] ?? ""}
      onInput={(text) => setTyped({ ...typed, [kind]: text })}
      placeholder={EXAMPLES[kind]}
    />
  ));
  const roleFields = (
    <Checkboxes label={t.roles.title} options={available} chosen={roles} onChange={setRoles} />
  );
  return { items, roleFields, loginFields };
}

export function AddUserDialog({ roles, onClose }: { roles: string[]; onClose: () => void }) {
  const [name, setName] = useState("");
  const [typed, setTyped] = useState(NO_PASSWORD);
  const { items, roleFields, loginFields } = useItemFields(roles);
  const password = typed.password ? { password: typed.password, expires_in_ms: typed.expiresInMs } : {};
  return (
    <ChangeDialog
      title={t.users.add}
      label={t.access.add}
      change={{ action: "add_user", name, items, ...password }}
      disabled={typed.password !== typed.repeated}
      onClose={onClose}
    >
      <Field label={t.access.name} value={name} onInput={setName} required />
      {roleFields}
      <PasswordFields value={typed} onChange={setTyped} />
      <p class="muted small">{t.users.loginHint}</p>
      {loginFields}
    </ChangeDialog>
  );
}

export function PasswordDialog({
  user,
  mode,
  onClose,
}: {
  user: User;
  mode: AccessMode;
  onClose: () => void;
}) {
  const [typed, setTyped] = useState(NO_PASSWORD);
  const [keepOldMs, setKeepOldMs] = useState<number>();
  const { name } = user;
  const { password, repeated, expiresInMs } = typed;
  const hasOld = user.passwords.some(({ is_expired }) => !is_expired);
  const endsOld = hasOld && mode === "enabled" && keepOldMs === undefined;
  const isOwn = useSession().identities.includes(`digest:${name}`);
  // Otherwise every poll would be a failed login.
  const leave = () => {
    forgetPassword();
    announce(t.users.signedOut);
  };
  return (
    <ChangeDialog
      title={t.users.newPassword}
      subject={name}
      label={t.save}
      change={{ action: "set_password", name, password, expires_in_ms: expiresInMs, keep_old_ms: keepOldMs }}
      disabled={password === "" || password !== repeated}
      onDone={isOwn && endsOld ? leave : undefined}
      onClose={onClose}
    >
      <PasswordFields value={typed} onChange={setTyped} />
      {hasOld && (
        <Duration label={t.users.keepOld} without={t.users.notKept} ms={keepOldMs} onChange={setKeepOldMs} />
      )}
      {endsOld && <Notice tone="warn">{t.users.notKeptEffect}</Notice>}
    </ChangeDialog>
  );
}

export function GrantUserDialog({
  user,
  roles,
  onClose,
}: {
  user: User;
  roles: string[];
  onClose: () => void;
}) {
  const { items, roleFields, loginFields } = useItemFields(
    roles.filter((role) => !user.roles.includes(role)),
  );
  return (
    <ChangeDialog
      title={t.users.grant}
      subject={user.name}
      label={t.access.grant}
      change={{ action: "grant_user", name: user.name, items }}
      disabled={isEmpty(items)}
      onClose={onClose}
    >
      {roleFields}
      {loginFields}
    </ChangeDialog>
  );
}

export function RevokeUserDialog({ user, onClose }: { user: User; onClose: () => void }) {
  const [items, setItems] = useState(NO_ITEMS);
  const [passwords, setPasswords] = useState<("allPasswords" | "oldPasswords")[]>([]);
  return (
    <ChangeDialog
      title={t.users.revoke}
      subject={user.name}
      label={t.access.revoke}
      change={{
        action: "revoke_user",
        name: user.name,
        items,
        passwords: passwords.includes("allPasswords"),
        old_passwords: passwords.includes("oldPasswords"),
      }}
      disabled={isEmpty(items) && passwords.length === 0}
      danger
      onClose={onClose}
    >
      {(["roles", ...LOGIN_KINDS] as const).map((kind) => (
        <Checkboxes
          key={kind}
          label={kind === "roles" ? t.roles.title : t.users.kinds[kind]}
          options={user[kind]}
          chosen={items[kind]}
          onChange={(chosen) => setItems({ ...items, [kind]: chosen })}
        />
      ))}
      <Checkboxes
        label={t.users.passwords}
        // Only the second password makes an old one.
        options={(["allPasswords", "oldPasswords"] as const).slice(0, user.passwords.length)}
        describe={(which) => t.users[which]}
        chosen={passwords}
        onChange={setPasswords}
      />
    </ChangeDialog>
  );
}
