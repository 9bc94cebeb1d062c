import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import type { Access } from "../../api/types";
import { Loaded, Notice, Placeholder } from "../../components/states";
import { t } from "../../i18n";
import type { Parameters } from "../../router";
import { useRestriction, useSession } from "../../session";
import { signingIn } from "../../shell/sign-in-state";
import type { Open } from "./change-dialog";
import { ExplainCard } from "./explain";
import { ModeCard } from "./mode";
import { RefusalsCard } from "./refusals";
import { RolesCard } from "./roles";
import { UsersCard } from "./users";

const POLL_MS = 5000;

export function AccessView({ parameters }: { parameters: Parameters }) {
  const { serving, may_administer } = useSession();
  // The server would record each poll as a refusal. Without a quorum it does not know the user's rights.
  return may_administer || !serving ? <Administration parameters={parameters} /> : <Denied />;
}

function Denied() {
  return (
    <Placeholder icon="locks" title={t.errors.not_administrator[0]}>
      <p>{t.access.denied}</p>
      <button type="button" onClick={() => signingIn.set(true)}>
        {t.signIn.title}
      </button>
    </Placeholder>
  );
}

function Administration({ parameters }: { parameters: Parameters }) {
  const query = useQuery([], (signal) => get<Access>("access", {}, signal), POLL_MS);
  const restriction = useRestriction("write");
  const [dialog, setDialog] = useState<ComponentChildren>();
  const close = () => {
    setDialog(undefined);
    query.reload();
  };
  const open: Open = (render) => setDialog(render(close));
  // Enabling can end the user's own rights, which the session tells only at its next poll.
  if (query.error?.code === "not_administrator") return <Denied />;
  return (
    <div class="stack access">
      {restriction && <Notice>{restriction}</Notice>}
      <Loaded query={query}>
        {(access) => (
          <>
            <ModeCard access={access} open={open} />
            {access.mode !== "disabled" && <RefusalsCard mode={access.mode} />}
            <UsersCard access={access} open={open} />
            <RolesCard roles={access.roles} open={open} />
            <ExplainCard access={access} parameters={parameters} />
          </>
        )}
      </Loaded>
      {dialog}
    </div>
  );
}
