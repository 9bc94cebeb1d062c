import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useQuery } from "../../api/query";
import type { Lock, Recipes, Service } from "../../api/types";
import { useWalk } from "../../api/walk";
import { Card, Facts, Select } from "../../components/controls";
import { FilterField } from "../../components/filter-field";
import { PathForm } from "../../components/path-form";
import { FeedBadge, Loaded, Placeholder, WalkProgress } from "../../components/states";
import { t } from "../../i18n";
import { count } from "../../lib/format";
import { normalize } from "../../lib/paths";
import { amend, navigate, type Parameters } from "../../router";
import { useSession } from "../../session";
import { LockGroup, ServiceGroup } from "./cards";
import { filterAndSort, loadRecipes, SORTS, waitersOf, withPermanent } from "./recipes";

const POLL_MS = 3000;
const MAX_GROUPS = 200;

const COMMANDS = {
  locks: "oxkeeper lock /locks/report -- COMMAND",
  elections: "oxkeeper elect --id node-1 /scheduler -- COMMAND",
  services: "oxkeeper register --address 10.0.0.5:8080 web",
};

export function LocksView({ parameters }: { parameters: Parameters }) {
  const { homes } = useSession();
  const path = normalize(parameters.path ?? homes[0] ?? "/");
  const sort = SORTS.find((known) => known === parameters.sort) ?? SORTS[0];
  const { filter = "" } = parameters;
  const live = useQuery([path], (signal) => loadRecipes(path, signal), POLL_MS);
  const [walked, setWalked] = useState<string>();
  const walk = useWalk<Recipes>("recipes", walked === path ? { path } : undefined);

  const queues = filterAndSort(live.data?.locks ?? [], filter, sort);
  const locks = queues.filter(({ kind }) => kind !== "election");
  const elections = queues.filter(({ kind }) => kind === "election");
  const services = filterAndSort(
    withPermanent(live.data?.services ?? [], walk.data?.steps ?? []),
    filter,
    sort,
  );
  return (
    <>
      <div class="row toolbar">
        <PathForm
          label={t.columns.path}
          button={t.show}
          path={path}
          onSubmit={(path) => navigate("locks", { ...parameters, path })}
        />
        <FilterField label={t.locks.filter} value={filter} onChange={(filter) => amend({ filter })} />
        <Select
          label={t.clients.sort}
          options={SORTS.map((value) => ({ value, label: t.locks.sorts[value] }))}
          value={sort}
          onChange={(sort) => navigate("locks", { ...parameters, sort })}
        />
        {live.data && <FeedBadge state={live.error ? "connecting" : "live"} />}
      </div>
      <Loaded query={live}>
        {({ unreadable }) => (
          <>
            <section class="card totals" aria-label={t.locks.summary}>
              <Facts
                facts={[
                  [t.locks.sections.locks[0], count(locks.length)],
                  [t.locks.contended, count(locks.filter(waitersOf).length)],
                  [t.locks.waiters, count(locks.reduce((sum, lock) => sum + waitersOf(lock), 0))],
                  [t.locks.sections.elections[0], count(elections.length)],
                  [t.locks.sections.services[0], count(services.length)],
                  [t.locks.allInstances, count(services.reduce((sum, { total }) => sum + total, 0))],
                ]}
              />
              {unreadable > 0 && <p class="muted small">{t.walk.unreadable(unreadable)}</p>}
            </section>
            <Section kind="locks" recipes={locks} filter={filter} />
            <Section kind="elections" recipes={elections} filter={filter} />
            <Section kind="services" recipes={services} filter={filter}>
              <p class="row">
                <button type="button" onClick={() => (walked === path ? walk.reload() : setWalked(path))}>
                  {t.locks.walk}
                </button>
                <span class="muted small">{t.locks.walkHint}</span>
              </p>
              {walked === path && (
                <Loaded query={walk}>
                  {(data) => <WalkProgress walk={data} loading={walk.loading} proceed={walk.proceed} />}
                </Loaded>
              )}
            </Section>
          </>
        )}
      </Loaded>
    </>
  );
}

interface SectionProps {
  kind: keyof typeof COMMANDS;
  recipes: (Lock | Service)[];
  filter: string;
  children?: ComponentChildren;
}

function Section({ kind, recipes, filter, children }: SectionProps) {
  const [title, nothing] = t.locks.sections[kind];
  return (
    <Card title={title}>
      {recipes.length === 0 &&
        (filter ? (
          <p class="muted">{t.noMatch}</p>
        ) : (
          <Placeholder title={nothing}>
            <code>{COMMANDS[kind]}</code>
          </Placeholder>
        ))}
      {recipes
        .slice(0, MAX_GROUPS)
        .map((recipe) =>
          "contenders" in recipe ? (
            <LockGroup key={recipe.path} lock={recipe} />
          ) : (
            <ServiceGroup key={recipe.path} service={recipe} />
          ),
        )}
      {recipes.length > MAX_GROUPS && (
        <p class="muted small">{t.locks.narrow(count(recipes.length - MAX_GROUPS))}</p>
      )}
      {children}
    </Card>
  );
}
