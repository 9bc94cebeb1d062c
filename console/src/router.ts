// The view and its parameters are in the fragment, so that the console works below any path prefix.
import { Store } from "./lib/store";

export const VIEWS = ["ensemble", "tree", "history", "clients", "locks", "access"] as const;
export type View = (typeof VIEWS)[number];
export type Parameters = Record<string, string | undefined>;

export interface Route {
  /** Undefined for an address that names no view. */
  view: View | undefined;
  parameters: Parameters;
}

function currentRoute(): Route {
  const [, name, query] = /^#?\/?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  const view = name ? VIEWS.find((known) => known === name) : "ensemble";
  return { view, parameters: Object.fromEntries(new URLSearchParams(query)) };
}

export const route = new Store(currentRoute());
/** The fragment of the view that is shown. */
export let shownHash = "#/";

/** Asked before the address changes while a dialog holds typed text. */
export const mayLeave = new Store<(() => boolean) | undefined>(undefined);

/** Shows what the address names, unless the user keeps the present view. */
export function showAddress(): void {
  if (location.hash !== shownHash && mayLeave.value?.() === false) {
    history.pushState(null, "", shownHash);
    return;
  }
  shownHash = location.hash;
  route.set(currentRoute());
}

export function href(view: View, parameters: Parameters = {}): string {
  const given = Object.entries(parameters).filter((entry): entry is [string, string] => Boolean(entry[1]));
  const query = new URLSearchParams(given).toString().replaceAll("%2F", "/");
  return query ? `#/${view}?${query}` : `#/${view}`;
}

export function navigate(view: View, parameters: Parameters = {}): void {
  location.hash = href(view, parameters);
}

/** Changes parameters of the present view without a step for the Back button, as suits typing. */
export function amend(changed: Parameters): void {
  const { view, parameters } = currentRoute();
  if (view) location.replace(href(view, { ...parameters, ...changed }));
}
