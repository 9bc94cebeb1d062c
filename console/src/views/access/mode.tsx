import type { Access, AccessMode } from "../../api/types";
import { ActionButton } from "../../components/action-button";
import { Badge, Card, Facts, type Tone } from "../../components/controls";
import { t } from "../../i18n";
import { ChangeDialog, type Open } from "./change-dialog";
import { Names } from "./lists";

const LISTED = 20;
const TONES: Record<AccessMode, Tone> = { disabled: "neutral", "dry-run": "warn", enabled: "good" };
const TARGETS = { dry_run: "dry-run", enable: "enabled", disable: "disabled" } as const;
type Switch = keyof typeof TARGETS;

export function ModeCard({ access, open }: { access: Access; open: Open }) {
  const { mode } = access;
  const [name, effect] = t.access.modes[mode];
  const obstacle = (action: Switch) =>
    TARGETS[action] === mode
      ? t.access.already
      : action === "dry_run" && mode === "enabled" && t.access.disableFirst;
  return (
    <Card
      title={t.access.title}
      actions={(Object.keys(TARGETS) as Switch[]).map((action) => (
        <ActionButton
          key={action}
          right="write"
          unavailable={obstacle(action)}
          onClick={() => open((onClose) => <SwitchDialog action={action} from={mode} onClose={onClose} />)}
        >
          {t.access.switches[action][0]}
        </ActionButton>
      ))}
    >
      <p>
        <Badge tone={TONES[mode]}>{name}</Badge> {effect}
      </p>
      <Facts
        facts={[
          [t.access.protectedPaths, <Names key="paths" names={access.protected_paths} most={LISTED} />],
          [
            t.access.administrators,
            <Names key="users" names={access.administrators} most={LISTED}>
              {access.has_super_user && <span>{t.access.superUser}</span>}
            </Names>,
          ],
        ]}
      />
    </Card>
  );
}

function SwitchDialog({ action, from, onClose }: { action: Switch; from: AccessMode; onClose: () => void }) {
  const [label, title] = t.access.switches[action];
  return (
    <ChangeDialog
      title={title}
      label={label}
      change={{ action }}
      startsWithPlan={action === "enable" || from === "enabled"}
      danger={from === "enabled"}
      onClose={onClose}
    >
      <p>{action === "enable" ? t.access.signInAfter : t.access.modes[TARGETS[action]][1]}</p>
    </ChangeDialog>
  );
}
