import { useState } from "preact/hooks";
import { ApiError, call } from "../../api/http";
import { useAction, useQuery } from "../../api/query";
import type { Deletion, UndeleteResult } from "../../api/types";
import { announce } from "../../components/announcement";
import { Checkbox, Facts, Select } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { SCROLLABLE } from "../../components/scrollable";
import { Loaded, Placeholder, ServerText, Warnings } from "../../components/states";
import { Name } from "../../components/text";
import { WarningsDialog } from "../../components/warnings-dialog";
import { t } from "../../i18n";
import { count, dateTime } from "../../lib/format";
import { writerText } from "./writer";

const FIGURES = ["created", "overwritten", "kept", "ephemerals", "unreadable", "blocked"] as const;

interface Found {
  /** Missing until the user has picked one of several deletions. */
  plan?: UndeleteResult;
  /** The newest first. */
  deletions: Deletion[];
}

async function find(path: string, overwrite: boolean, picked: string, signal: AbortSignal): Promise<Found> {
  const { deletions } = await call<Found>("POST", "undelete", { query: { path, list: true }, signal });
  deletions.reverse();
  const query = { path, overwrite, deletion: picked || undefined, dry_run: true };
  try {
    return { deletions, plan: await call<UndeleteResult>("POST", "undelete", { query, signal }) };
  } catch (error) {
    if (picked || deletions.length < 2 || ApiError.from(error).code !== "conflict") throw error;
    return { deletions };
  }
}

function describe(deletion: Deletion): string {
  return t.undelete.found(deletion.nodes, writerText(deletion), dateTime(Date.parse(deletion.time)));
}

/** Shows a dry run, and then undoes the deletion that it has shown. */
export function UndeleteDialog({ path, onClose }: { path: string; onClose: () => void }) {
  const [overwrite, setOverwrite] = useState(false);
  const [picked, setPicked] = useState("");
  const [warnings, setWarnings] = useState<string[]>();
  const found = useQuery([path, overwrite, picked], (signal) => find(path, overwrite, picked, signal));
  const plan = found.data?.plan;
  const deletions = found.data?.deletions ?? [];
  const action = useAction();
  const work = async () => {
    const result = await call<UndeleteResult>("POST", "undelete", {
      query: {
        path,
        overwrite,
        deletion: plan?.deletion.id,
        partial: Boolean(plan?.warnings.length),
        confirm: Boolean(plan?.opens.length),
      },
    });
    announce(t.undelete.done(result.created + result.overwritten));
    if (result.warnings.length > 0) setWarnings(result.warnings);
    else onClose();
  };
  if (warnings)
    return <WarningsDialog title={t.undelete.title} path={path} warnings={warnings} onClose={onClose} />;

  const touched = plan && plan.created + plan.overwritten;
  const label = touched === undefined ? t.undelete.title : t.undelete.submit(touched);
  return (
    <Dialog
      title={t.undelete.title}
      onClose={onClose}
      submit={{ label, action, work, disabled: !touched, danger: Boolean(plan?.overwritten) }}
    >
      <p>
        <Name text={path} />
      </p>
      {deletions.length > 1 && (
        <Select
          label={t.undelete.which}
          value={plan?.deletion.id ?? picked}
          options={[
            { value: "", label: t.undelete.pick, disabled: true },
            ...deletions.map((deletion) => ({ value: deletion.id, label: describe(deletion) })),
          ]}
          onChange={setPicked}
        />
      )}
      {found.error?.code === "conflict" ? (
        <Placeholder title={t.undelete.nothing}>
          <ServerText text={found.error.message} />
        </Placeholder>
      ) : (
        <Loaded query={found}>{(result) => result.plan && <Plan plan={result.plan} />}</Loaded>
      )}
      <Checkbox label={t.plan.overwrite} checked={overwrite} onChange={setOverwrite} />
    </Dialog>
  );
}

function Plan({ plan }: { plan: UndeleteResult }) {
  const paths = [...(plan.paths.created ?? []), ...(plan.paths.overwritten ?? [])];
  const unlisted = plan.created + plan.overwritten - paths.length;
  const figures = FIGURES.filter((name) => name === "created" || plan[name] > 0);
  return (
    <>
      <p>{describe(plan.deletion)}</p>
      <Facts facts={figures.map((name) => [t.plan[name], count(plan[name])])} />
      {paths.length > 0 && (
        <ul class="paths" {...SCROLLABLE}>
          {paths.map((path) => (
            <li key={path}>
              <Name text={path} />
            </li>
          ))}
          {unlisted > 0 && <li class="muted">{t.andMore(count(unlisted))}</li>}
        </ul>
      )}
      <Warnings warnings={[...plan.opens, ...plan.warnings]} />
    </>
  );
}
