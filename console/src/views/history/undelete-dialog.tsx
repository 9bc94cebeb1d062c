import { useState } from "preact/hooks";
import { call } from "../../api/http";
import { useAction, useQuery } from "../../api/query";
import type { UndeleteResult } from "../../api/types";
import { announce } from "../../components/announcement";
import { Checkbox, Facts } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { Loaded, Placeholder, ServerText, Warnings } from "../../components/states";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { count, dateTime } from "../../lib/format";

const FIGURES = ["created", "overwritten", "kept", "ephemerals", "unreadable", "blocked"] as const;

/** Shows a dry run, and then restores the moment that it has found. */
export function UndeleteDialog({ path, onClose }: { path: string; onClose: () => void }) {
  const [overwrite, setOverwrite] = useState(false);
  const [warnings, setWarnings] = useState<string[]>();
  const plan = useQuery([path, overwrite], (signal) =>
    call<UndeleteResult>("POST", "undelete", { query: { path, overwrite, dry_run: true }, signal }),
  );
  const action = useAction();
  const work = async () => {
    const result = await call<UndeleteResult>("POST", "undelete", {
      query: { path, overwrite, at: plan.data?.zxid },
    });
    announce(t.undelete.done(result.created + result.overwritten));
    if (result.warnings.length > 0) setWarnings(result.warnings);
    else onClose();
  };
  if (warnings)
    return (
      <Dialog key="warnings" title={t.undelete.title} onClose={onClose}>
        <Warnings warnings={warnings} />
      </Dialog>
    );

  const touched = plan.data && plan.data.created + plan.data.overwritten;
  const label = touched === undefined ? t.undelete.title : t.undelete.submit(touched);
  return (
    <Dialog
      title={t.undelete.title}
      onClose={onClose}
      submit={{ label, action, work, disabled: !touched, danger: Boolean(plan.data?.overwritten) }}
    >
      <p>
        <Name text={path} />
      </p>
      {plan.error?.code === "conflict" ? (
        <Placeholder title={t.undelete.nothing}>
          <ServerText text={plan.error.message} />
        </Placeholder>
      ) : (
        <Loaded query={plan}>{(result) => <Plan plan={result} />}</Loaded>
      )}
      <Checkbox label={t.plan.overwrite} checked={overwrite} onChange={setOverwrite} />
    </Dialog>
  );
}

function Plan({ plan }: { plan: UndeleteResult }) {
  const { deletion } = plan;
  const paths = [...(plan.paths.created ?? []), ...(plan.paths.overwritten ?? [])];
  const unlisted = plan.created + plan.overwritten - paths.length;
  const figures = FIGURES.filter((name) => name === "created" || plan[name] > 0);
  return (
    <>
      {deletion && (
        <p>{t.undelete.found(deletion.nodes, deletion.session, dateTime(Date.parse(deletion.time)))}</p>
      )}
      <Facts facts={figures.map((name) => [t.plan[name], count(plan[name])])} />
      {paths.length > 0 && (
        <ul class="paths">
          {paths.map((path) => (
            <li key={path}>
              <Name text={path} />
            </li>
          ))}
          {unlisted > 0 && <li class="muted">{t.andMore(count(unlisted))}</li>}
        </ul>
      )}
      <Warnings warnings={plan.warnings} />
    </>
  );
}
