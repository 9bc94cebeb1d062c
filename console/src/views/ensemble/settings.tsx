import { get } from "../../api/http";
import { useQuery } from "../../api/query";
import type { PendingSetting, SettingDifference, SettingsComparison } from "../../api/types";
import { Badge, Card } from "../../components/controls";
import { Loaded, Notice, Placeholder, ServerText } from "../../components/states";
import { type Column, Table } from "../../components/table";
import { Name } from "../../components/text";
import { t } from "../../i18n";

/** Every member reads its file for this. So it is asked when the view opens, on request, and when `situation` changes. */
export function Settings({ situation }: { situation: string }) {
  const query = useQuery([situation], (signal) => get<SettingsComparison>("settings", {}, signal));
  const actions = query.data && (
    <button type="button" aria-busy={query.loading} onClick={query.reload}>
      {query.loading && <span class="spinner" />}
      {t.settings.again}
    </button>
  );
  return (
    <Card title={t.settings.title} actions={actions}>
      <Loaded query={query}>{(comparison) => <Comparison comparison={comparison} />}</Loaded>
    </Card>
  );
}

function Comparison({ comparison }: { comparison: SettingsComparison }) {
  const { servers, differences, pending, missing } = comparison;
  const fileErrors = Object.entries(comparison.file_errors);
  const isQuiet = pending.length + missing.length + fileErrors.length === 0;
  return (
    <>
      {missing.length > 0 && (
        <Notice tone="warn">
          <p>{t.settings.missing}</p>
          {missing.map((text) => (
            <ServerText key={text} text={text} />
          ))}
        </Notice>
      )}
      {fileErrors.map(([id, error]) => (
        <Notice key={id} tone="warn">
          <p>{t.settings.fileError(id)}</p>
          <ServerText text={error} />
        </Notice>
      ))}
      {differences.length > 0 && <Differences servers={servers} differences={differences} />}
      {differences.length === 0 && servers.length > 1 && (
        <Placeholder icon="check" title={t.settings.alike} />
      )}
      {servers.length === 1 && isQuiet && <Placeholder icon="check" title={t.settings.nothingPending} />}
      {pending.length > 0 && <Pending pending={pending} />}
      {servers.length > 1 && <p class="muted small">{t.settings.secrets}</p>}
    </>
  );
}

function Differences({ servers, differences }: { servers: number[]; differences: SettingDifference[] }) {
  const columns: Column<SettingDifference>[] = [
    { title: t.settings.setting, cell: ({ key }) => <Name text={key} /> },
    ...servers.map(
      (id): Column<SettingDifference> => ({
        title: t.server(id),
        // A server of another release may not have the key.
        cell: ({ values }) => (id in values ? <SettingValue text={values[id]} /> : "–"),
      }),
    ),
    {
      title: t.settings.effect,
      cell: ({ harm }) =>
        harm ? (
          <Badge tone="warn">
            <span lang="en">{harm}</span>
          </Badge>
        ) : (
          <span class="muted">{t.settings.harmless}</span>
        ),
    },
  ];
  const harmfulFirst = [...differences].sort((a, b) => Number(!a.harm) - Number(!b.harm));
  return (
    <Table label={t.settings.differences} columns={columns} rows={harmfulFirst} rowKey={({ key }) => key} />
  );
}

function Pending({ pending }: { pending: PendingSetting[] }) {
  const columns: Column<PendingSetting>[] = [
    { title: t.settings.setting, cell: ({ setting }) => <Name text={setting.key} /> },
    { title: t.columns.server, cell: ({ server }) => t.server(server) },
    { title: t.settings.running, cell: ({ setting }) => <SettingValue text={setting.value} /> },
    { title: t.settings.inFile, cell: ({ setting }) => <SettingValue text={setting.pending} /> },
    { title: t.settings.needs, cell: ({ setting }) => t.settings.states[setting.state] },
  ];
  return (
    <>
      <h3>{t.settings.pending}</h3>
      <Table
        label={t.settings.pending}
        columns={columns}
        rows={pending}
        rowKey={({ server, setting }) => `${server} ${setting.key}`}
      />
    </>
  );
}

function SettingValue({ text }: { text?: string | null }) {
  return text ? <Name text={text} /> : <span class="muted">{t.settings.unset}</span>;
}
