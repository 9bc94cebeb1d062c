import { useState } from "preact/hooks";
import { call } from "../../api/http";
import { useAction } from "../../api/query";
import type { Member } from "../../api/types";
import { announce } from "../../components/announcement";
import { Select } from "../../components/controls";
import { Dialog } from "../../components/dialog";
import { t } from "../../i18n";

export function TransferDialog({ candidates, onClose }: { candidates: Member[]; onClose: () => void }) {
  const [target, setTarget] = useState("");
  const action = useAction();
  const work = async () => {
    const query = { target: target || undefined };
    const { leader } = await call<{ leader: number }>("POST", "transfer-leader", { query });
    announce(t.ensemble.transferred(leader));
    onClose();
  };
  const options = candidates.map(({ id }) => ({ value: String(id), label: t.server(id) }));
  return (
    <Dialog
      title={t.ensemble.transfer}
      onClose={onClose}
      submit={{ label: t.ensemble.transferNow, action, work }}
    >
      <p>{t.ensemble.transferEffect}</p>
      <Select
        label={t.ensemble.newLeader}
        options={[{ value: "", label: t.ensemble.anyFollower }, ...options]}
        value={target}
        onChange={setTarget}
      />
    </Dialog>
  );
}
