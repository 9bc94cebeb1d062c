import { Store, useStore } from "../lib/store";

const SHOWN_MS = 6000;
const message = new Store("");
let timer: ReturnType<typeof setTimeout> | undefined;

/** Shows the outcome of an action for a moment; screen readers read it out. */
export function announce(text: string): void {
  message.set(text);
  clearTimeout(timer);
  timer = setTimeout(() => message.set(""), SHOWN_MS);
}

export function Announcement() {
  const text = useStore(message);
  return (
    <div class="announcement" role="status">
      {text && <p>{text}</p>}
    </div>
  );
}
