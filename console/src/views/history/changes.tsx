import { useState } from "preact/hooks";
import type { Change } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Card } from "../../components/controls";
import { FeedBadge, Loaded, Notice, Placeholder } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { NodeLink } from "../../components/text";
import { t } from "../../i18n";
import { dateTime } from "../../lib/format";
import { href, type Parameters } from "../../router";
import { ChangeBadge } from "./change-badge";
import { Filters, filtersOf, isFiltered } from "./filters";
import { usePage } from "./page";
import type { Undeleting } from "./undelete-dialog";
import { writerColumn } from "./writer";

interface Props {
  path: string;
  parameters: Parameters;
  onUndelete: (undeleting: Undeleting) => void;
}

/** The feed pages only backwards, so the URL has the ends of all older pages up to the shown one, as `pages`. */
export function Changes({ path, parameters, onUndelete }: Props) {
  const [paused, setPaused] = useState(false);
  const filters = filtersOf(parameters);
  const pages = parameters.pages ? parameters.pages.split("-") : [];
  const until = pages.at(-1) ?? filters.until;
  const { past, changes, older, skipped, state } = usePage({ path, ...filters, until }, paused);
  const pageLink = (label: string, ends: string[]) => (
    <a class="button" href={href("history", { ...parameters, pages: ends.join("-") })}>
      {label}
    </a>
  );
  const columns: Column<Change>[] = [
    { title: t.columns.time, cell: ({ time }) => dateTime(time) },
    { title: t.columns.change, cell: (change) => <ChangeBadge change={change} /> },
    { title: t.columns.path, kind: "wide", cell: (change) => <NodeLink path={change.path} /> },
    { title: t.stat.version, kind: "number", cell: ({ version }) => version ?? "–" },
    writerColumn(),
    { title: "Zxid", cell: ({ zxid }) => <span class="mono">{zxid}</span> },
    {
      title: t.columns.actions,
      kind: "actions",
      cell: (change) => (
        <>
          {change.type === "delete" && !change.cause && (
            <ActionButton right="restore" onClick={() => onUndelete({ path: change.path, change })}>
              {t.undelete.title}
            </ActionButton>
          )}
          <a class="button" href={href("history", { path: change.path, tab: "versions" })}>
            {t.history.versions}
          </a>
        </>
      ),
    },
  ];
  const actions = past.data && !until && (
    <>
      <FeedBadge state={state} />
      <button type="button" onClick={() => setPaused(!paused)}>
        {paused ? t.history.resume : t.history.pause}
      </button>
    </>
  );
  return (
    <Card title={t.history.changes} actions={actions}>
      <Filters key={JSON.stringify(filters)} path={path} parameters={parameters} />
      <Loaded query={past}>
        {({ purged }) => (
          <>
            {purged && <Notice>{t.history.purged}</Notice>}
            {skipped && <Notice tone="warn">{t.history.skipped}</Notice>}
            {changes.length === 0 ? (
              <Placeholder icon="history" title={isFiltered(parameters) ? t.noMatch : t.history.noChanges}>
                {!until && <p>{t.history.noChangesHint}</p>}
              </Placeholder>
            ) : (
              <Table
                label={t.history.changes}
                columns={columns}
                rows={changes}
                rowKey={(change) => `${change.position} ${change.path}`}
              />
            )}
          </>
        )}
      </Loaded>
      {(older || pages.length > 0) && (
        <nav class="row" aria-label={t.history.pages}>
          {pages.length > 1 && pageLink(t.history.newest, [])}
          {pages.length > 0 && pageLink(t.history.newer, pages.slice(0, -1))}
          <span class="muted">{t.history.page(pages.length + 1)}</span>
          {older && pageLink(t.history.older, [...pages, older])}
        </nav>
      )}
    </Card>
  );
}
