import { Store } from "./lib/store";

/** A choice that the browser remembers, if it allows storage. */
function preference<T extends string>(key: string, choices: readonly T[], initial: T): Store<T> {
  const store = new Store(initial);
  try {
    const storage = localStorage;
    store.set(choices.find((choice) => choice === storage.getItem(key)) ?? initial);
    store.subscribe(() => storage.setItem(key, store.value));
  } catch {
    // The choice then lasts until the page is closed.
  }
  return store;
}

const prefersDark = matchMedia("(prefers-color-scheme: dark)");

export const theme = preference("oxkeeper.theme", ["light", "dark"], prefersDark.matches ? "dark" : "light");
export const language = preference(
  "oxkeeper.language",
  ["en", "zh"],
  navigator.language.startsWith("zh") ? "zh" : "en",
);

function apply(): void {
  document.documentElement.dataset.theme = theme.value;
  document.documentElement.lang = language.value === "zh" ? "zh-Hans" : "en";
}

apply();
theme.subscribe(apply);
language.subscribe(apply);
