import { authorization, linkSession, signOut } from "../api/credentials";
import { get } from "../api/http";
import { useQuery } from "../api/query";
import type { Ensemble, Session } from "../api/types";
import { Badge } from "../components/controls";
import { Icon } from "../components/icon";
import { Name } from "../components/text";
import { t } from "../i18n";
import { language, theme } from "../preferences";
import { href, VIEWS, type View } from "../router";
import { signingIn } from "./sign-in-state";

/** Members change, and a forwarded port may come to lead to another ensemble. */
const NAME_POLL_MS = 30_000;

function EnsembleName() {
  const name = useQuery([], (signal) => get<Ensemble>("ensemble", {}, signal), NAME_POLL_MS).data?.name;
  if (!name) return null;
  return (
    <strong class="ensemble-name" title={name}>
      <Name text={name} />
    </strong>
  );
}

export function Header({ view, session }: { view?: View; session?: Session }) {
  const otherTheme = theme.value === "dark" ? "light" : "dark";
  const otherLanguage = language.value === "en" ? "zh" : "en";
  return (
    <header class="top">
      <a class="brand" href={href("ensemble")}>
        <img src="icon.svg" alt="" width="26" height="26" />
        Oxkeeper
      </a>
      {session && !session.sign_in_required && <EnsembleName />}
      <nav aria-label={t.shell.views}>
        {VIEWS.map((name) => (
          <a key={name} href={href(name)} aria-current={name === view ? "page" : undefined}>
            <Icon name={name} />
            {t.views[name]}
          </a>
        ))}
      </nav>
      <div class="row status">
        {session && !session.standalone && <span class="muted small">{t.shell.via(session.server)}</span>}
        {session?.mode === "read-only" && (
          <span title={t.errors.read_only[1]}>
            <Badge tone="warn">{t.shell.readOnly}</Badge>
          </span>
        )}
        {session?.identities.map((identity) => (
          <Badge key={identity}>
            <Name text={identity} />
          </Badge>
        ))}
      </div>
      <div class="row tools">
        {!authorization.value && (
          <button type="button" class="quiet" onClick={() => signingIn.set(true)}>
            {t.signIn.title}
          </button>
        )}
        {(authorization.value || linkSession.value) && (
          <button type="button" class="quiet" onClick={signOut}>
            {t.signIn.out}
          </button>
        )}
        <button type="button" class="quiet" lang={otherLanguage} onClick={() => language.set(otherLanguage)}>
          {t.shell.otherLanguage}
        </button>
        <button
          type="button"
          class="quiet"
          aria-label={t.shell[otherTheme]}
          title={t.shell[otherTheme]}
          onClick={() => theme.set(otherTheme)}
        >
          <Icon name={otherTheme} />
        </button>
      </div>
    </header>
  );
}
