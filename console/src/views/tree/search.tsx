import { useLayoutEffect, useState } from "preact/hooks";
import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import type { Match, Node, Step } from "../../api/types";
import { useWalk } from "../../api/walk";
import { Checkbox } from "../../components/controls";
import { Icon } from "../../components/icon";
import { Loaded, Placeholder, WalkProgress } from "../../components/states";
import { Name, shortened, spelledOut } from "../../components/text";
import { t } from "../../i18n";
import { isWithin, normalize } from "../../lib/paths";
import { href, navigate, type Parameters } from "../../router";
import { useSession } from "../../session";

const SCOPES = ["both", "name", "data"] as const;
const ENOUGH_MATCHES = 100;

/** A search is in the URL: its text as `q`, what it looks at as `in`, and its subtree as `below`. */
export function SearchForm(props: { parameters: Parameters; selected: string; onSearch: () => void }) {
  const { parameters, selected, onSearch } = props;
  // Looking at a result does not move the search there.
  const below = parameters.below ?? selected;
  const [text, setText] = useState("");
  const [scope, setScope] = useState("both");
  const [narrow, setNarrow] = useState(false);
  useLayoutEffect(() => {
    setText(parameters.q ?? "");
    setScope(parameters.in ?? "both");
    setNarrow(Boolean(parameters.below));
  }, [parameters.q, parameters.in, parameters.below]);
  const submit = (event: Event) => {
    event.preventDefault();
    const search = text
      ? { q: text, in: scope === "both" ? undefined : scope, below: narrow ? below : undefined }
      : {};
    navigate("tree", { path: selected, ...search });
    onSearch();
  };
  return (
    <search>
      <form class="stack tight" onSubmit={submit}>
        <div class="joined">
          <input
            type="search"
            aria-label={t.search.title}
            placeholder={t.search.title}
            spellcheck={false}
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
          <select
            aria-label={t.search.scope}
            value={scope}
            onChange={(event) => setScope(event.currentTarget.value)}
          >
            {SCOPES.map((value) => (
              <option key={value} value={value}>
                {t.search.scopes[value]}
              </option>
            ))}
          </select>
          <button type="submit" aria-label={t.search.title}>
            <Icon name="search" />
          </button>
        </div>
        {text && below !== "/" && (
          <Checkbox
            label={t.search.narrow(spelledOut(shortened(below)))}
            checked={narrow}
            onChange={setNarrow}
          />
        )}
      </form>
    </search>
  );
}

export function SearchResults({ parameters, selected }: { parameters: Parameters; selected: string }) {
  const { homes } = useSession();
  const home = homes.find((home) => isWithin(selected, home)) ?? homes[0] ?? "/";
  const text = parameters.q?.trim() ?? "";
  const isPath = text.startsWith("/") && parameters.in !== "data";
  const query = {
    path: parameters.below ?? home,
    name: parameters.in === "data" ? undefined : text || parameters.q,
    data: parameters.in === "name" ? undefined : parameters.q,
  };
  const result = useWalk<Step & { matches: Match[] }>("search", query, {
    enough: (steps) => steps.flatMap((step) => step.matches).length >= ENOUGH_MATCHES,
  });
  // A walk through a large tree may pause long before it reaches a node whose path was pasted.
  const named = useQuery([isPath, text], async (signal) =>
    isPath ? get<Node>("node", { path: normalize(text) }, signal) : undefined,
  ).data?.path;
  const walked = result.data?.steps.flatMap((step) => step.matches) ?? [];
  const matches: Match[] = named
    ? [{ path: named, in: "name", excerpt: null }, ...walked.filter(({ path }) => path !== named)]
    : walked;
  return (
    <section class="stack results" aria-label={t.search.results}>
      <p class="row spread small">
        <span>
          {result.data && <>{t.search.found(matches.length)} · </>}
          <Name text={query.path} />
        </span>
        <a href={href("tree", { path: selected })}>{t.search.back}</a>
      </p>
      {homes
        .filter((other) => !isWithin(query.path, other))
        .map((other) => (
          <a key={other} class="small" href={href("tree", { ...parameters, below: undefined, path: other })}>
            {t.search.elsewhere(spelledOut(shortened(other)))}
          </a>
        ))}
      <Loaded query={result}>
        {(walk) => (
          <>
            {matches.length === 0 && (
              <Placeholder icon="search" title={walk.complete ? t.search.nothing : t.search.nothingYet} />
            )}
            <ul>
              {matches.map(({ path, in: place, excerpt }) => (
                <li key={path}>
                  <a href={href("tree", { ...parameters, path })} aria-current={path === selected}>
                    <Name text={path} />
                    {place === "data" && excerpt && (
                      <small>
                        <Name text={excerpt} />
                      </small>
                    )}
                  </a>
                </li>
              ))}
            </ul>
            <WalkProgress walk={walk} loading={result.loading} proceed={result.proceed} />
          </>
        )}
      </Loaded>
    </section>
  );
}
