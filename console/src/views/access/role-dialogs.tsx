import { useState } from "preact/hooks";
import { type AccessRole, CAPABILITIES, type Capability } from "../../api/types";
import { Checkbox, Field, Select } from "../../components/controls";
import { Notice } from "../../components/states";
import { shortened, spelledOut } from "../../components/text";
import { t } from "../../i18n";
import { normalize } from "../../lib/paths";
import { PERMISSIONS } from "../tree/acl";
import { ChangeDialog } from "./change-dialog";
import { Checkboxes } from "./checkboxes";
import { type Permission, permissionsOf } from "./lists";

const describePermission = (letter: Permission) => t.acl.permissions[letter];
const describeCapability = (capability: Capability) => t.roles.capabilityNames[capability];

/** Without `role` it adds one, as the first grant to a name does. */
export function GrantRoleDialog({
  role,
  roles,
  onClose,
}: {
  role?: AccessRole;
  roles: AccessRole[];
  onClose: () => void;
}) {
  const [name, setName] = useState(role?.name ?? "");
  const [path, setPath] = useState("");
  const [permissions, setPermissions] = useState<Permission[]>([]);
  const [capabilities, setCapabilities] = useState<Capability[]>([]);
  const isTaken = !role && roles.some((other) => other.name === name);
  const grant = path ? { path: normalize(path.trimEnd()), permissions: permissions.join("") || "none" } : {};
  const missing = CAPABILITIES.filter((capability) => !role?.capabilities.includes(capability));
  return (
    <ChangeDialog
      title={role ? t.roles.grant : t.roles.add}
      subject={role?.name}
      label={role ? t.access.grant : t.access.add}
      change={{ action: "grant_role", name, capabilities, ...grant }}
      disabled={isTaken || (!path && capabilities.length === 0)}
      onClose={onClose}
    >
      {!role && (
        <Field
          label={t.access.name}
          value={name}
          onInput={setName}
          required
          hint={isTaken ? t.roles.exists : undefined}
        />
      )}
      <Field
        label={t.columns.path}
        value={path}
        onInput={(typed) => setPath(typed.trimStart())}
        required={permissions.length > 0}
        placeholder="/app"
        hint={t.roles.pathHint}
      />
      <Checkboxes
        label={t.access.permissions}
        options={PERMISSIONS}
        describe={describePermission}
        chosen={permissions}
        onChange={setPermissions}
      />
      <Checkboxes
        label={t.roles.capabilities}
        options={missing}
        describe={describeCapability}
        chosen={capabilities}
        onChange={setCapabilities}
      />
      {missing.length > 0 && <p class="muted small">{t.roles.allCapabilities}</p>}
      {path && permissions.length === 0 && <Notice>{t.roles.noPermissions}</Notice>}
    </ChangeDialog>
  );
}

export function RevokeRoleDialog({ role, onClose }: { role: AccessRole; onClose: () => void }) {
  const [path, setPath] = useState(role.grants[0]?.path ?? "");
  const [permissions, setPermissions] = useState<Permission[]>([]);
  const [isWhole, setWhole] = useState(false);
  const [capabilities, setCapabilities] = useState<Capability[]>([]);
  const held = permissionsOf(role.grants.find((grant) => grant.path === path)?.permissions ?? "");
  // A path without permissions removes the whole grant, so it is sent only if that was chosen.
  const grant = isWhole
    ? { path }
    : permissions.length > 0
      ? { path, permissions: permissions.join("") }
      : undefined;
  const choose = (other: string) => {
    setPath(other);
    setPermissions([]);
    setWhole(false);
  };
  return (
    <ChangeDialog
      title={t.roles.revoke}
      subject={role.name}
      label={t.access.revoke}
      change={{ action: "revoke_role", name: role.name, capabilities, ...grant }}
      disabled={!grant && capabilities.length === 0}
      danger
      onClose={onClose}
    >
      {path && (
        <>
          <Select
            label={t.columns.path}
            options={role.grants.map(({ path }) => ({ value: path, label: spelledOut(shortened(path)) }))}
            value={path}
            onChange={choose}
          />
          <Checkbox label={t.roles.wholeGrant} checked={isWhole} onChange={setWhole} />
          <Checkboxes
            label={t.access.permissions}
            options={isWhole ? [] : held}
            describe={describePermission}
            chosen={permissions}
            onChange={setPermissions}
          />
        </>
      )}
      <Checkboxes
        label={t.roles.capabilities}
        options={role.capabilities}
        describe={describeCapability}
        chosen={capabilities}
        onChange={setCapabilities}
      />
    </ChangeDialog>
  );
}
