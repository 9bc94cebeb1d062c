import { useId, useState } from "preact/hooks";
import { CHANGE_TYPES } from "../../api/types";
import { Field, Select } from "../../components/controls";
import { t } from "../../i18n";
import { dateTime } from "../../lib/format";
import { href, navigate, type Parameters } from "../../router";
import { useSession } from "../../session";

/** The times are in UTC, so that a link means the same to everybody. */
export function filtersOf({ type, user, since, until }: Parameters) {
  return { type, user, since, until };
}

export function isFiltered(parameters: Parameters): boolean {
  return Object.values(filtersOf(parameters)).some(Boolean);
}

/** A duration with a unit, as the commands take it: `5m`, `1h 30m`. */
const AGE = "[0-9][0-9a-z. ]*[a-z]";

function isAge(since: string | undefined): since is string {
  return new RegExp(`^${AGE}$`).test(since ?? "");
}

function toLocal(time: string | undefined): string {
  const epochMs = !isAge(time) && Date.parse(time ?? "");
  return epochMs ? dateTime(epochMs).replace(" ", "T") : "";
}

function toUtc(local: FormDataEntryValue | null, extraMs = 0): string | undefined {
  return local ? new Date(Date.parse(String(local)) + extraMs).toISOString() : undefined;
}

export function Filters({ path, parameters }: { path: string; parameters: Parameters }) {
  const { administrator } = useSession();
  const id = useId();
  const [type, setType] = useState(parameters.type ?? "");
  const [user, setUser] = useState(parameters.user ?? "");
  const [age, setAge] = useState(isAge(parameters.since) ? parameters.since : "");
  const submit = (event: Event) => {
    event.preventDefault();
    const times = new FormData(event.currentTarget as HTMLFormElement);
    // The end includes its whole second.
    navigate("history", {
      path,
      type,
      user: user.trim(),
      since: age || toUtc(times.get("since")),
      until: toUtc(times.get("until"), 999),
    });
  };
  const types = CHANGE_TYPES.map((value) => ({ value, label: t.history.types[value] }));
  return (
    <form class="row filters" onSubmit={submit}>
      {(["since", "until"] as const).map((name) => (
        <div key={name} class="field time">
          <label for={id + name}>{t.history[name]}</label>
          {/* It keeps its own value, because setting that would erase a half-typed time. */}
          <input
            id={id + name}
            name={name}
            type="datetime-local"
            step={1}
            max="9999-01-01T00:00"
            defaultValue={toLocal(parameters[name])}
          />
        </div>
      ))}
      <Field label={t.history.age} value={age} onInput={setAge} pattern={AGE} placeholder="5m" />
      <Select
        label={t.history.type}
        options={[{ value: "", label: t.history.anyType }, ...types]}
        value={type}
        onChange={setType}
      />
      {administrator && <Field label={t.history.user} value={user} onInput={setUser} />}
      <button type="submit">{t.history.filter}</button>
      {isFiltered(parameters) && (
        <a class="button" href={href("history", { path })}>
          {t.history.clear}
        </a>
      )}
    </form>
  );
}
