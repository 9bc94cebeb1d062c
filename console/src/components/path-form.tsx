import { useLayoutEffect, useState } from "preact/hooks";
import { normalize } from "../lib/paths";

interface Props {
  label: string;
  button: string;
  path: string;
  onSubmit: (path: string) => void;
}

/** A path that the user can replace. */
export function PathForm({ label, button, path, onSubmit }: Props) {
  const [typed, setTyped] = useState(path);
  useLayoutEffect(() => setTyped(path), [path]);
  const submit = (event: Event) => {
    event.preventDefault();
    onSubmit(normalize(typed));
  };
  return (
    <form class="joined" onSubmit={submit}>
      <label>
        <span>{label}</span>
        <input
          type="text"
          class="mono"
          dir="ltr"
          spellcheck={false}
          autocapitalize="off"
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </label>
      <button type="submit">{button}</button>
    </form>
  );
}
