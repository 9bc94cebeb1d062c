import { fromText, toBase64 } from "../lib/bytes";
import { Store } from "../lib/store";

const KEY = "oxkeeper.authorization";

/** The Authorization header of the signed-in user. It is kept for this tab only. */
export const authorization = new Store<string | null>(null);

try {
  const storage = sessionStorage;
  authorization.set(storage.getItem(KEY));
  authorization.subscribe(() =>
    authorization.value ? storage.setItem(KEY, authorization.value) : storage.removeItem(KEY),
  );
} catch {
  // Without storage, reloading the page signs out.
}

export function signIn(user: string, password: string): void {
  authorization.set(`Basic ${toBase64(fromText(`${user}:${password}`))}`);
}

export function signOut(): void {
  authorization.set(null);
}
