// A link of `oxkeeper console` has a code in its fragment, which is exchanged once for a session.
import { Store } from "../lib/store";
import { credentialHeaders, forgetPassword, linkSession } from "./credentials";

const PREFIX = "#sign-in=";

/** Whether the link that this tab was opened with has failed. */
export const linkFailed = new Store(false);

export function isLink(): boolean {
  return location.hash.startsWith(PREFIX);
}

/** Signs in by the link in the address bar, and takes its code out of the browser's history. */
export async function followLink(): Promise<void> {
  const code = location.hash.slice(PREFIX.length);
  history.replaceState(null, "", "#/");
  const answer = await fetch("sign-in", { method: "POST", headers: credentialHeaders(), body: code })
    .then((response) => response.json())
    .catch(() => undefined);
  linkFailed.set(!answer?.session);
  if (!answer?.session) return;
  forgetPassword();
  linkSession.set(answer.session);
}
