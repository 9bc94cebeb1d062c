import { Field, Select } from "../../components/controls";
import { Notice } from "../../components/states";
import { t } from "../../i18n";

const HOUR_MS = 3_600_000;
const HOURS = [1, 8, 24, 7 * 24, 30 * 24, 90 * 24, 365 * 24];

interface DurationProps {
  label: string;
  /** The label of no duration. */
  without: string;
  ms: number | undefined;
  onChange: (ms: number | undefined) => void;
}

export function Duration({ label, without, ms, onChange }: DurationProps) {
  const options = HOURS.map((hours) => ({
    value: String(hours * HOUR_MS),
    label: hours < 24 ? t.users.hours(hours) : t.users.days(hours / 24),
  }));
  return (
    <Select
      label={label}
      options={[{ value: "", label: without }, ...options]}
      value={String(ms ?? "")}
      onChange={(value) => onChange(value ? Number(value) : undefined)}
    />
  );
}

export interface NewPassword {
  password: string;
  /** Nothing shows a password later, so a typing error has to be found here. */
  repeated: string;
  expiresInMs?: number;
}

export const NO_PASSWORD: NewPassword = { password: "", repeated: "" };

export function PasswordFields({
  value,
  onChange,
}: {
  value: NewPassword;
  onChange: (change: (old: NewPassword) => NewPassword) => void;
}) {
  // A password manager fills both fields before the next rendering.
  const update = (part: Partial<NewPassword>) => onChange((old) => ({ ...old, ...part }));
  const differs = value.repeated !== "" && value.repeated !== value.password;
  return (
    <>
      <div class="pair">
        <Field
          label={t.signIn.password}
          value={value.password}
          onInput={(password) => update({ password })}
          password
          autocomplete="new-password"
        />
        <Field
          label={t.users.repeat}
          value={value.repeated}
          onInput={(repeated) => update({ repeated })}
          password
          autocomplete="new-password"
          hint={differs ? t.users.differs : undefined}
        />
      </div>
      <Duration
        label={t.users.expiry}
        without={t.users.never}
        ms={value.expiresInMs}
        onChange={(expiresInMs) => update({ expiresInMs })}
      />
      {!isSecureContext && <Notice tone="warn">{t.signIn.unencrypted}</Notice>}
    </>
  );
}
