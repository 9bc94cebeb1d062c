import { useState } from "preact/hooks";
import { ActionButton } from "../../components/action-button";
import { Choice } from "../../components/controls";
import { PathForm } from "../../components/path-form";
import { t } from "../../i18n";
import { normalize } from "../../lib/paths";
import { navigate, type Parameters } from "../../router";
import { useSession } from "../../session";
import { Changes } from "./changes";
import { filtersOf } from "./filters";
import { UndeleteDialog, type Undeleting } from "./undelete-dialog";
import { Versions } from "./versions";

const TABS = ["changes", "versions"] as const;

export function HistoryView({ parameters }: { parameters: Parameters }) {
  const { homes } = useSession();
  const path = normalize(parameters.path ?? homes[0] ?? "/");
  const tab = parameters.tab === "versions" ? "versions" : "changes";
  const [undeleting, setUndeleting] = useState<Undeleting>();
  return (
    <>
      <div class="row toolbar">
        <Choice
          label={t.views.history}
          options={TABS.map((value) => ({ value, label: t.history[value] }))}
          value={tab}
          onChange={(tab) => navigate("history", { path, tab })}
        />
        <PathForm
          label={t.columns.path}
          button={t.show}
          path={path}
          onSubmit={(path) => navigate("history", { path, tab, ...filtersOf(parameters) })}
        />
        <ActionButton right="restore" onClick={() => setUndeleting({ path })}>
          {t.undelete.subtree}
        </ActionButton>
      </div>
      {tab === "changes" ? (
        <Changes path={path} parameters={parameters} onUndelete={setUndeleting} />
      ) : (
        <Versions path={path} parameters={parameters} />
      )}
      {undeleting && <UndeleteDialog {...undeleting} onClose={() => setUndeleting(undefined)} />}
    </>
  );
}
