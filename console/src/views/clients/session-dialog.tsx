import { useState } from "preact/hooks";
import { call, get } from "../../api/http";
import { useAction, useQuery } from "../../api/query";
import type { ClientSession } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { announce } from "../../components/announcement";
import { Facts } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { SCROLLABLE } from "../../components/scrollable";
import { Loaded } from "../../components/states";
import { Name, NodeLink, shortened, spelledOut } from "../../components/text";
import { t } from "../../i18n";
import { count, figure } from "../../lib/format";
import type { Tenant } from "./limits";

export function endpointOf({ address, port }: Pick<ClientSession, "address" | "port">): string {
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}

export function Identities({ identities }: { identities: string[] }) {
  return identities.length > 0 ? (
    <Name text={identities.join(", ")} />
  ) : (
    <span class="muted">{t.clients.anonymous}</span>
  );
}

/** A limit cannot name a session, which a client replaces at will. */
function tenantsOf({ address, identities }: ClientSession): Tenant[] {
  return [
    ...identities.map((name): Tenant => ({ kind: "identity", name })),
    { kind: "address", name: address },
  ];
}

interface Props {
  session: string;
  /** Its row, if it is among the listed sessions. */
  listed: ClientSession | undefined;
  onLimit: (tenant: Tenant) => void;
  onClose: () => void;
}

export function SessionDialog({ session, listed, onLimit, onClose }: Props) {
  const query = useQuery([session], (signal) =>
    get<{ ephemerals: string[]; ephemeral_count: number }>("client", { session }, signal),
  );
  const [isClosing, setClosing] = useState(false);
  const action = useAction();
  const work = async () => {
    await call("POST", "close-session", { query: { session } });
    announce(t.clients.closed(session));
    onClose();
  };
  if (isClosing) {
    return (
      <Dialog
        key="close"
        title={t.clients.close}
        onClose={onClose}
        submit={{ label: t.clients.closeNow, action, work, danger: true }}
      >
        <p>
          <Name text={session} />
        </p>
        {query.data && <p>{t.clients.owns(query.data.ephemeral_count)}</p>}
        <p>{t.clients.closeEffect}</p>
      </Dialog>
    );
  }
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
              <ul class="paths" {...SCROLLABLE}>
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
      <p class="row">
        {listed &&
          tenantsOf(listed).map((tenant) => (
            <ActionButton key={tenant.name} right="operate" onClick={() => onLimit(tenant)}>
              {t.limits.limitTenant(spelledOut(shortened(tenant.name)))}
            </ActionButton>
          ))}
        <ActionButton right="operate" onClick={() => setClosing(true)}>
          {t.clients.close}
        </ActionButton>
      </p>
    </Dialog>
  );
}
