import type { VNode } from "preact";
import type { Lock, Recipes } from "../../api/types";
import { useWalk, type Walk } from "../../api/walk";
import { Card } from "../../components/controls";
import { PathForm } from "../../components/path-form";
import { Loaded, Placeholder, WalkProgress } from "../../components/states";
import { t } from "../../i18n";
import { count } from "../../lib/format";
import { normalize } from "../../lib/paths";
import { navigate, type Parameters } from "../../router";
import { LockGroup, ServiceGroup } from "./cards";

const POLL_MS = 5000;
/** Each refresh reads the whole subtree, so a larger one is refreshed only on request. */
const MAX_POLLED_NODES = 2000;
const MAX_GROUPS = 200;

function interval({ complete, visited }: Walk<Recipes>): number | undefined {
  return complete && visited <= MAX_POLLED_NODES ? POLL_MS : undefined;
}

export function LocksView({ parameters }: { parameters: Parameters }) {
  const path = normalize(parameters.path ?? "/");
  const result = useWalk<Recipes>("recipes", { path }, { interval });
  const group = (lock: Lock) => <LockGroup key={lock.path} lock={lock} />;
  return (
    <>
      <div class="row toolbar">
        <PathForm
          label={t.columns.path}
          button={t.show}
          path={path}
          onSubmit={(path) => navigate("locks", { path })}
        />
        <button type="button" onClick={result.reload}>
          {t.refresh}
        </button>
      </div>
      <Loaded query={result}>
        {(walk) => {
          const locks = walk.steps.flatMap((step) => step.locks);
          const services = walk.steps.flatMap((step) => step.services);
          return (
            <>
              <WalkProgress walk={walk} loading={result.loading} proceed={result.proceed} />
              {interval(walk) === undefined && <p class="muted small">{t.locks.notLive}</p>}
              <Section
                kind="locks"
                command="oxkeeper lock /locks/report -- COMMAND"
                groups={locks.filter(({ kind }) => kind !== "election").map(group)}
              />
              <Section
                kind="elections"
                command="oxkeeper elect --id node-1 /scheduler -- COMMAND"
                groups={locks.filter(({ kind }) => kind === "election").map(group)}
              />
              <Section
                kind="services"
                command="oxkeeper register --address 10.0.0.5:8080 web"
                groups={services.map((service) => <ServiceGroup key={service.path} service={service} />)}
              />
            </>
          );
        }}
      </Loaded>
    </>
  );
}

function Section({
  kind,
  command,
  groups,
}: {
  kind: "locks" | "elections" | "services";
  command: string;
  groups: VNode[];
}) {
  const [title, nothing] = t.locks.sections[kind];
  return (
    <Card title={title}>
      {groups.length === 0 && (
        <Placeholder title={nothing}>
          <code>{command}</code>
        </Placeholder>
      )}
      {groups.slice(0, MAX_GROUPS)}
      {groups.length > MAX_GROUPS && (
        <p class="muted small">{t.locks.narrow(count(groups.length - MAX_GROUPS))}</p>
      )}
    </Card>
  );
}
