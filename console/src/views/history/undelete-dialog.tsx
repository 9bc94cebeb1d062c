import { useState } from "preact/hooks";
import { ApiError, call } from "../../api/http";
import { useAction, useQuery } from "../../api/query";
import type { Change, Deletion, UndeleteResult } from "../../api/types";
import { announce } from "../../components/announcement";
import { Checkbox, Facts, Select } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { PlannedPathLists } from "../../components/path-list";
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

export interface Undeleting {
  path: string;
  /** The row that was chosen, which belongs to one of the deletions. */
  change?: Change;
}

function deletionOf(change: Change, deletions: Deletion[]): Deletion | undefined {
  const zxid = BigInt(change.zxid);
  const around = deletions.filter(({ id, last }) => BigInt(id) <= zxid && zxid <= BigInt(last));
  return around.find(({ session }) => session === change.session) ?? around[0];
}

async function find(
  { path, change }: Undeleting,
  overwrite: boolean,
  picked: string,
  signal: AbortSignal,
): Promise<Found> {
  const { deletions } = await call<Found>("POST", "undelete", { query: { path, list: true }, signal });
  deletions.reverse();
  // The server refuses a zxid at which no deletion begins, and so never takes another one.
  const deletion = picked || (change && (deletionOf(change, deletions)?.id ?? change.zxid));
  const query = { path, overwrite, deletion, dry_run: true };
  try {
    return { deletions, plan: await call<UndeleteResult>("POST", "undelete", { query, signal }) };
  } catch (error) {
    if (deletion || deletions.length < 2 || ApiError.from(error).code !== "conflict") throw error;
    return { deletions };
  }
}

function describe(deletion: Deletion): string {
  return t.undelete.found(deletion.nodes, writerText(deletion), dateTime(Date.parse(deletion.time)));
}

/** Shows a dry run, and then undoes the deletion that it has shown. */
export function UndeleteDialog({ path, change, onClose }: Undeleting & { onClose: () => void }) {
  const [overwrite, setOverwrite] = useState(false);
  const [picked, setPicked] = useState("");
  const [warnings, setWarnings] = useState<string[]>();
  const found = useQuery([path, overwrite, picked], (signal) =>
    find({ path, change }, overwrite, picked, signal),
  );
  const plan = found.data?.plan;
  const deletions = found.data?.deletions ?? [];
  const action = useAction();
  const work = async () => {
    const query = {
      path,
      overwrite,
      deletion: plan?.deletion.id,
      plan: plan?.plan,
      partial: Boolean(plan?.warnings.length),
      confirm: Boolean(plan?.opens.length),
    };
    const result = await call<UndeleteResult>("POST", "undelete", { query }).catch((error) => {
      found.reload();
      throw error;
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
  const figures = FIGURES.filter((name) => name === "created" || plan[name] > 0);
  return (
    <>
      <p>{describe(plan.deletion)}</p>
      <Facts facts={figures.map((name) => [t.plan[name], count(plan[name])])} />
      <PlannedPathLists plan={plan} />
      <Warnings warnings={[...plan.opens, ...plan.warnings]} />
    </>
  );
}
