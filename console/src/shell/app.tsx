import type { ComponentType } from "preact";
import { useEffect, useErrorBoundary, useMemo, useRef } from "preact/hooks";
import { authorization, dropRefusedPassword, linkSession, loginProblem } from "../api/credentials";
import { ApiError, get } from "../api/http";
import { dropEndedSession } from "../api/link";
import { type QueryResult, useQuery } from "../api/query";
import type { Session } from "../api/types";
import { Announcement } from "../components/announcement";
import { explain, Loading, Notice, Placeholder, Unavailable } from "../components/states";
import { t } from "../i18n";
import { useStore } from "../lib/store";
import { language, theme } from "../preferences";
import { href, mayLeave, type Parameters, type Route, route, type View } from "../router";
import { SessionContext } from "../session";
import { AccessView } from "../views/access/view";
import { ClientsView } from "../views/clients/view";
import { EnsembleView } from "../views/ensemble/view";
import { HistoryView } from "../views/history/view";
import { LocksView } from "../views/locks/view";
import { TreeView } from "../views/tree/view";
import { Header } from "./header";
import { SignInDialog } from "./sign-in";
import { signingIn } from "./sign-in-state";

const POLL_MS = 3000;
/** A server that is frozen or cut off sends no error. */
const PATIENCE_MS = 10_000;

const COMPONENTS: Record<View, ComponentType<{ parameters: Parameters }>> = {
  ensemble: EnsembleView,
  tree: TreeView,
  history: HistoryView,
  clients: ClientsView,
  locks: LocksView,
  access: AccessView,
};

export function App() {
  useStore(language);
  useStore(theme);
  const current = useStore(route);
  const credentials = `${useStore(authorization)} ${useStore(linkSession)}`;
  const problem = useStore(loginProblem);
  const holdsText = useStore(mayLeave) !== undefined;
  const dialogOpen = useStore(signingIn);
  const polled = useQuery(
    [credentials],
    () => get<Session>("session", {}, AbortSignal.timeout(PATIENCE_MS)),
    POLL_MS,
  );
  useEffect(() => {
    if (polled.error?.code === "session_ended") dropEndedSession();
    if (polled.error?.code === "not_signed_in") dropRefusedPassword();
  }, [polled.error]);
  // No failed poll may remove the view, which can hold typed text.
  const known = useMemo<{ session?: Session }>(() => ({}), [credentials]);
  known.session = polled.data ?? known.session;
  const session = { ...polled, data: known.session };
  // Nor may the end of a link's session, or the next link.
  const shown = useRef({ credentials, session });
  if (!holdsText) shown.current = { credentials, session };
  const title = current.view ? t.views[current.view] : t.shell.noSuchView;
  useEffect(() => {
    document.title = `${title} · Oxkeeper`;
  }, [title]);
  useEffect(() => void scrollTo(0, 0), [current.view]);
  return (
    <>
      <button type="button" class="skip" onClick={() => document.querySelector("main")?.focus()}>
        {t.shell.skip}
      </button>
      <Header view={current.view} session={session.data} />
      <main tabIndex={-1} class="stack">
        <h1 class="unseen">{title}</h1>
        {problem && !session.data?.administrator && <Notice tone="warn">{t.signIn[problem]}</Notice>}
        {session.data && <Outage session={session.data} error={session.error} />}
        <Content
          key={`${current.view} ${shown.current.credentials}`}
          current={current}
          session={shown.current.session}
        />
      </main>
      {dialogOpen && <SignInDialog session={session.data} onClose={() => signingIn.set(false)} />}
      <Announcement />
    </>
  );
}

function Outage({ session, error }: { session: Session; error?: ApiError }) {
  if (!error && session.serving) return null;
  const [title, advice] = error ? explain(error) : t.errors.no_quorum;
  return (
    <Notice tone="bad">
      <p>
        <strong>{title}</strong> {advice} {t.shell.outdated}
      </p>
    </Notice>
  );
}

function Content({ current, session }: { current: Route; session: QueryResult<Session> }) {
  const [crash, reset] = useErrorBoundary((error) => console.error(error));
  if (crash) return <Unavailable error={ApiError.from(crash)} retry={reset} />;
  if (!session.data) return session.error ? <Unavailable error={session.error} /> : <Loading />;
  if (session.data.sign_in_required) return <Unavailable error={new ApiError("not_signed_in", "")} />;
  if (!current.view) {
    return (
      <Placeholder title={t.shell.noSuchView}>
        <a href={href("ensemble")}>{t.views.ensemble}</a>
      </Placeholder>
    );
  }
  const Component = COMPONENTS[current.view];
  return (
    <SessionContext.Provider value={session.data}>
      <Component parameters={current.parameters} />
    </SessionContext.Provider>
  );
}
