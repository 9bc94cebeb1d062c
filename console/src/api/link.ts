// A link of `oxkeeper console` has a code in its fragment, which is exchanged once for a session.
import { credentialHeaders, forgetPassword, linkSession, loginProblem } from "./credentials";

const PREFIX = "#sign-in=";

export function isLink(): boolean {
  return location.hash.startsWith(PREFIX);
}

/** Signs in by the link in the address bar. `hash` takes its place there and in the browser's history. */
export async function followLink(hash: string): Promise<void> {
  const code = location.hash.slice(PREFIX.length);
  history.replaceState(null, "", hash);
  const answer = await fetch("sign-in", { method: "POST", headers: credentialHeaders(), body: code })
    .then((response) => response.json())
    .catch(() => undefined);
  loginProblem.set(answer?.session ? undefined : "linkFailed");
  if (!answer?.session) return;
  forgetPassword();
  linkSession.set(answer.session);
}

/** Drops a session that the server no longer knows, as after a restart, so that a password still works. */
export function dropEndedSession(): void {
  linkSession.set(null);
  loginProblem.set("linkEnded");
}
