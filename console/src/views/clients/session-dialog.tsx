import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import type { ClientSession } from "../../api/types";
import { Facts } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { Loaded } from "../../components/states";
import { Name, NodeLink } from "../../components/text";
import { t } from "../../i18n";
import { count, figure } from "../../lib/format";

export function endpointOf({ address, port }: ClientSession): string {
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}

export function Identities({ identities }: { identities: string[] }) {
  return identities.length > 0 ? (
    <Name text={identities.join(", ")} />
  ) : (
    <span class="muted">{t.clients.anonymous}</span>
  );
}

interface Props {
  session: string;
  /** Its row, if it is among the listed sessions. */
  listed: ClientSession | undefined;
  onClose: () => void;
}

export function SessionDialog({ session, listed, onClose }: Props) {
  const query = useQuery([session], (signal) =>
    get<{ ephemerals: string[]; ephemeral_count: number }>("client", { session }, signal),
  );
  return (
    <Dialog title={t.columns.session} onClose={onClose}>
      <p>
        <Name text={session} />
      </p>
      {listed ? (
        <Facts
          facts={[
            [t.columns.address, <Name key="address" text={endpointOf(listed)} />],
            [t.columns.identity, <Identities key="identity" identities={listed.identities} />],
            [t.columns.server, listed.server],
            [t.load.watches, count(listed.watches)],
            [t.load.reads, figure(listed.reads_per_second)],
            [t.load.writes, figure(listed.writes_per_second)],
          ]}
        />
      ) : (
        query.data && <p class="muted">{t.clients.notListed}</p>
      )}
      <Loaded query={query}>
        {({ ephemerals, ephemeral_count }) => (
          <>
            <p>{t.clients.owns(ephemeral_count)}</p>
            {ephemerals.length > 0 && (
              <ul class="paths">
                {ephemerals.map((path) => (
                  <li key={path}>
                    <NodeLink path={path} />
                  </li>
                ))}
                {ephemeral_count > ephemerals.length && (
                  <li class="muted">{t.andMore(count(ephemeral_count - ephemerals.length))}</li>
                )}
              </ul>
            )}
          </>
        )}
      </Loaded>
    </Dialog>
  );
}
