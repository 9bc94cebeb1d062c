import type { Change, Writer } from "../../api/types";
import { SessionLink } from "../../components/session-link";
import type { Column } from "../../components/table";
import { Name, shortened, spelledOut } from "../../components/text";
import { t } from "../../i18n";

/** For places that take no elements. */
export function writerText({ user, address, session }: Writer & { session: string }): string {
  if (!address) return `${t.columns.session} ${session}`;
  return `${user ? spelledOut(shortened(user)) : t.clients.anonymous} (${address})`;
}

/** The user and the address, if the server tells them, and the session. */
export function writerColumn(): Column<Change> {
  return {
    title: t.history.writer,
    cell: ({ user, address, identities, session }) => (
      <div class="client">
        {address && (
          <div title={identities && spelledOut(identities.join(", "))}>
            {user ? <Name text={user} /> : <span class="muted">{t.clients.anonymous}</span>}{" "}
            <span class="mono muted">{address}</span>
          </div>
        )}
        <SessionLink session={session} />
      </div>
    ),
  };
}
