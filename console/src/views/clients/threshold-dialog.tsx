import { useState } from "preact/hooks";
import { call } from "../../api/http";
import { useAction } from "../../api/query";
import type { SlowRequests } from "../../api/types";
import { announce } from "../../components/announcement";
import { Field } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { t } from "../../i18n";

export function ThresholdDialog({ current, onClose }: { current?: number; onClose: () => void }) {
  const [typed, setTyped] = useState(String(current ?? ""));
  const action = useAction();
  const work = async () => {
    const body = { threshold: /^\d+$/.test(typed) ? `${typed}ms` : typed };
    const { servers } = await call<SlowRequests>("PUT", "slow", { body });
    announce(t.slow.changed(servers.filter(({ error }) => !error).length, servers.length));
    onClose();
  };
  return (
    <Dialog title={t.slow.change} onClose={onClose} submit={{ label: t.save, action, work }}>
      <Field
        label={t.slow.threshold}
        value={typed}
        onInput={(value) => setTyped(value.trim())}
        required
        hint={t.slow.thresholdHint}
      />
    </Dialog>
  );
}
