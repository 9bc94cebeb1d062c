import { createContext } from "preact";
import { useContext } from "preact/hooks";
import type { Session } from "./api/types";
import { t } from "./i18n";

export const SessionContext = createContext<Session | undefined>(undefined);

/** The server's mode and the user's rights. Views are shown only once these are known. */
export function useSession(): Session {
  const session = useContext(SessionContext);
  if (!session) throw new Error("a view is outside of the session's context");
  return session;
}

export type Right = "write" | "operate" | "restore";

/** Why the user cannot do such a thing, if so. The server decides in any case. */
export function useRestriction(right: Right): string | undefined {
  const session = useSession();
  if (session.mode !== "read-write") return t.errors.read_only.join(t.sentenceGap);
  // Without a quorum the server does not know the user's rights.
  if (right === "write" || !session.serving) return undefined;
  return session.capabilities.includes(right) ? undefined : t.errors.not_administrator.join(t.sentenceGap);
}
