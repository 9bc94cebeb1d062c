import type { ComponentChildren } from "preact";
import type { FeedState } from "../api/feed";
import type { ApiError } from "../api/http";
import type { QueryResult } from "../api/query";
import type { AskedServer } from "../api/types";
import type { Walk } from "../api/walk";
import { t } from "../i18n";
import { inLanguage } from "../i18n/server";
import { signingIn } from "../shell/sign-in-state";
import { Badge, type Tone } from "./controls";
import { Icon, type IconName } from "./icon";
import { shortened, Text } from "./text";

export function Loading({ text = t.loading }: { text?: string }) {
  return (
    <p class="loading" role="status">
      <span class="spinner" />
      {text}
    </p>
  );
}

/** Takes the place of content that is not there. */
export function Placeholder(props: { icon?: IconName; title: string; children?: ComponentChildren }) {
  return (
    <div class="placeholder">
      <Icon name={props.icon ?? "empty"} />
      <strong>{props.title}</strong>
      {props.children}
    </div>
  );
}

export function Notice({ tone = "neutral", children }: { tone?: Tone; children: ComponentChildren }) {
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "note"}>
      {children}
    </div>
  );
}

/** What happened, and what to do about it. */
export function explain(error: ApiError): [string, string] {
  const known: Record<string, [string, string]> = t.errors;
  return known[error.code] ?? t.errors.internal;
}

/** A sentence of the server, in the user's language if there is a translation. */
export function Translated({ text }: { text: string }) {
  const translated = inLanguage(text);
  return (
    <span lang={translated.lang}>
      <Text text={translated.text} />
    </span>
  );
}

/** The server's own words. */
export function ServerText({ text }: { text: string }) {
  const translated = inLanguage(text);
  return text ? (
    <small lang={translated.lang} class="server-text">
      <Text text={shortened(translated.text)} />
    </small>
  ) : null;
}

/** The failure of an action. */
export function Failure({ error }: { error: ApiError }) {
  const [title, advice] = explain(error);
  return (
    <Notice tone="bad">
      <p>
        <strong>{title}</strong> {error.transient ? t.outcomeUnknown : advice}
      </p>
      <ServerText text={error.message} />
    </Notice>
  );
}

const SIGN_IN_HELPS = ["no_permission", "not_administrator", "not_signed_in"];

/** The failure of a query, in place of its answer. */
export function Unavailable({ error, retry }: { error: ApiError; retry?: () => void }) {
  const [title, advice] = explain(error);
  const denied = SIGN_IN_HELPS.includes(error.code);
  return (
    <Placeholder icon={denied ? "locks" : "warning"} title={title}>
      <p>{advice}</p>
      {!denied && !error.transient && <ServerText text={error.message} />}
      {denied && (
        <button type="button" onClick={() => signingIn.set(true)}>
          {t.signIn.title}
        </button>
      )}
      {!denied && !error.transient && retry && (
        <button type="button" onClick={retry}>
          {t.retry}
        </button>
      )}
    </Placeholder>
  );
}

/** The answer of a query, or why there is none. An outdated answer is dimmed. */
export function Loaded<T>({
  query,
  children,
}: {
  query: QueryResult<T>;
  children: (data: T) => ComponentChildren;
}) {
  if (query.data !== undefined)
    return <div class={query.error ? "stack outdated" : "stack"}>{children(query.data)}</div>;
  return query.error ? <Unavailable error={query.error} retry={query.reload} /> : <Loading />;
}

export function FeedBadge({ state }: { state: FeedState }) {
  return <Badge tone={state === "live" ? "good" : "neutral"}>{t.feed[state]}</Badge>;
}

/** How far a walk has come, with the button that continues it. */
export function WalkProgress(props: { walk: Walk<unknown>; loading: boolean; proceed: () => void }) {
  const { visited, unreadable, complete } = props.walk;
  return (
    <p class="row muted small">
      <span>{complete ? t.walk.complete(visited) : t.walk.paused(visited)}</span>
      {unreadable > 0 && <span>{t.walk.unreadable(unreadable)}</span>}
      {!complete && (
        <button type="button" disabled={props.loading} onClick={props.proceed}>
          {props.loading ? t.loading : t.walk.proceed}
        </button>
      )}
    </p>
  );
}

export function Warnings({ warnings }: { warnings: string[] }) {
  if (warnings.length === 0) return null;
  return (
    <Notice tone="warn">
      {warnings.map((warning) => (
        <ServerText key={warning} text={warning} />
      ))}
    </Notice>
  );
}

/** The members whose part of an answer is missing, and why. */
export function MissingServers({ servers, text }: { servers: AskedServer[]; text: (id: number) => string }) {
  return (
    <>
      {servers.map(
        ({ id, error }) =>
          error && (
            <Notice key={id} tone="warn">
              <p>{text(id)}</p>
              <ServerText text={error} />
            </Notice>
          ),
      )}
    </>
  );
}
