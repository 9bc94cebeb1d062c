import { useState } from "preact/hooks";
import type { QueryResult } from "../../api/query";
import type { Events, ServerEvent } from "../../api/types";
import { Badge, Card, Checkbox, type Tone } from "../../components/controls";
import { Loaded, MissingServers, Placeholder, Translated } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { t } from "../../i18n";
import { count, dateTime } from "../../lib/format";

const SHOWN = 500;

export const TONE_OF_LEVEL: Record<ServerEvent["level"], Tone> = {
  info: "neutral",
  warning: "warn",
  error: "bad",
};

export function EventsCard({ query }: { query: QueryResult<Events> }) {
  const [problemsOnly, setProblemsOnly] = useState(false);
  const events = query.data?.events.filter(({ level }) => !problemsOnly || level !== "info") ?? [];
  const names: Record<string, string> = t.events.types;
  const columns: Column<ServerEvent>[] = [
    { title: t.columns.time, cell: ({ time }) => dateTime(time) },
    { title: t.columns.server, kind: "number", cell: ({ server }) => server },
    {
      title: t.history.type,
      cell: ({ type, level }) => <Badge tone={TONE_OF_LEVEL[level]}>{names[type] ?? type}</Badge>,
    },
    {
      title: t.events.message,
      kind: "wide",
      cell: (event) => (
        <span class="message">
          <Translated text={event.message} />
          {event.count > 1 && <span class="muted"> {t.events.times(count(event.count))}</span>}
        </span>
      ),
    },
  ];
  return (
    <Card
      title={t.events.title}
      actions={
        query.data && (
          <Checkbox label={t.events.problemsOnly} checked={problemsOnly} onChange={setProblemsOnly} />
        )
      }
    >
      <Loaded query={query}>
        {({ servers }) => (
          <>
            {events.length === 0 ? (
              <Placeholder icon="check" title={t.events.none} />
            ) : (
              <Table
                scrolls
                label={t.events.title}
                columns={columns}
                rows={events.slice(-SHOWN).reverse()}
                rowKey={(_, index) => index}
              />
            )}
            {events.length > SHOWN && <p class="muted small">{t.history.latest(SHOWN)}</p>}
            <MissingServers servers={servers} text={t.events.missing} />
          </>
        )}
      </Loaded>
    </Card>
  );
}
