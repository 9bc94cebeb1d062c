import { useMemo, useRef } from "preact/hooks";
import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import {
  type Counter,
  type Ensemble,
  type Events,
  type Figures,
  MEASURES,
  type Measure,
} from "../../api/types";
import { Choice } from "../../components/controls";
import { Loaded } from "../../components/states";
import { t } from "../../i18n";
import { navigate, type Parameters } from "../../router";
import { Chart } from "./chart";
import { EventsCard } from "./events";
import { isServing } from "./health";
import { samples } from "./samples";
import { timelineOf } from "./timeline";

const PERIODS = {
  "5m": { seconds: 300, pollMs: 2000 },
  "1h": { seconds: 3600, pollMs: 10_000 },
  "24h": { seconds: 86_400, pollMs: 30_000 },
};
const NAMES = Object.keys(PERIODS) as (keyof typeof PERIODS)[];

/** The counter without which a measure is unknown. */
const SOURCES: Record<Measure, Counter> = {
  requests: "requests",
  latency_ms: "latency_count",
  sync_ms: "sync_count",
  connections: "connections",
  memory_bytes: "memory_bytes",
};

/** The charts and the events of the chosen period. */
export function Period({ ensemble, parameters }: { ensemble: Ensemble; parameters: Parameters }) {
  const period = NAMES.find((known) => known === parameters.period) ?? "5m";
  const { seconds, pollMs } = PERIODS[period];
  // The browser's clock may differ from the server's.
  const since = useRef(0);
  since.current = ensemble.time - 1000 * seconds;
  const events = useQuery(
    [period],
    (signal) => get<Events>("events", { since: since.current }, signal),
    pollMs,
  );
  const figures = useQuery(
    [period],
    (signal) => get<Figures>("figures", { window: seconds }, signal),
    pollMs,
  );
  const timeline = useMemo(
    () => figures.data && timelineOf(figures.data, 1000 * seconds, samples.points),
    [figures.data],
  );
  const silent = (measure: Measure) =>
    ensemble.members
      .filter((member) => isServing(member) && member.counters?.[SOURCES[measure]] == null)
      .map(({ id }) => id);
  return (
    <>
      <div class="row spread">
        <Choice
          label={t.ensemble.period}
          options={NAMES.map((value) => ({ value, label: t.ensemble.periods[value] }))}
          value={period}
          onChange={(period) => navigate("ensemble", { period })}
        />
        {Boolean(events.data?.events.length) && <span class="muted small">{t.ensemble.marks}</span>}
      </div>
      <Loaded query={{ ...figures, data: timeline }}>
        {(timeline) => (
          <div class="charts">
            {MEASURES.map((measure) => (
              <Chart
                key={measure}
                measure={measure}
                silent={silent(measure)}
                timeline={timeline}
                events={events.data?.events ?? []}
              />
            ))}
          </div>
        )}
      </Loaded>
      <EventsCard query={events} />
    </>
  );
}
