import { fromText, toBase64 } from "../lib/bytes";
import { Store } from "../lib/store";

/** A value that is kept for this tab only. */
function keptForTab(key: string): Store<string | null> {
  const store = new Store<string | null>(null);
  try {
    const storage = sessionStorage;
    store.set(storage.getItem(key));
    store.subscribe(() => (store.value ? storage.setItem(key, store.value) : storage.removeItem(key)));
  } catch {
    // Without storage, reloading the page signs out.
  }
  return store;
}

/** The Authorization header of the user who has signed in with a password. */
export const authorization = keptForTab("oxkeeper.authorization");
/** The secret that a link of `oxkeeper console` has given this tab. */
export const linkSession = keptForTab("oxkeeper.session");
/** Why a link or a password of this tab no longer counts. */
export const loginProblem = new Store<"linkFailed" | "linkEnded" | "passwordEnded" | undefined>(undefined);

export function authorizationOf(user: string, password: string): string {
  return `Basic ${toBase64(fromText(`${user}:${password}`))}`;
}

export function signIn(header: string): void {
  loginProblem.set(undefined);
  authorization.set(header);
}

/** Drops a password that the server refuses, because each repetition would count as a wrong attempt. */
export function dropRefusedPassword(): void {
  if (!authorization.value) return;
  forgetPassword();
  loginProblem.set("passwordEnded");
}

/** Ends the login by password. The session of a link goes on. */
export function forgetPassword(): void {
  authorization.set(null);
}

export function signOut(): void {
  forgetPassword();
  linkSession.set(null);
  loginProblem.set(undefined);
}

/** The headers that say who the user is. */
export function credentialHeaders(): Headers {
  // With this header, a refusal does not make the browser ask for a password in its own dialog.
  const headers = new Headers({ "X-Requested-With": "console" });
  if (authorization.value) headers.set("Authorization", authorization.value);
  if (linkSession.value) headers.set("Oxkeeper-Session", linkSession.value);
  return headers;
}
