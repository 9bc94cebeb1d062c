import { useLayoutEffect, useRef, useState } from "preact/hooks";

const PAUSE_MS = 250;

interface Props {
  label: string;
  value: string | undefined;
  onChange: (value: string) => void;
}

/** A text that takes effect when the user pauses. */
export function FilterField({ label, value = "", onChange }: Props) {
  const [typed, setTyped] = useState(value);
  const applied = useRef(value);
  useLayoutEffect(() => {
    // Its own change must not replace what was typed since.
    if (value !== applied.current) setTyped(value);
    applied.current = value;
  }, [value]);
  useLayoutEffect(() => {
    if (typed === applied.current) return undefined;
    const timer = setTimeout(() => {
      applied.current = typed;
      onChange(typed);
    }, PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <input
      type="search"
      class="filter"
      aria-label={label}
      placeholder={label}
      spellcheck={false}
      autocapitalize="off"
      value={typed}
      onInput={(event) => setTyped(event.currentTarget.value)}
    />
  );
}
