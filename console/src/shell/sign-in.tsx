import { useState } from "preact/hooks";
import { signIn } from "../api/credentials";
import { useAction } from "../api/query";
import { Field } from "../components/controls";
import { Dialog } from "../components/dialog";
import { Notice } from "../components/states";
import { t } from "../i18n";

export function SignInDialog({ onClose }: { onClose: () => void }) {
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  const action = useAction();
  const work = async () => {
    signIn(user, password);
    onClose();
  };
  return (
    <Dialog title={t.signIn.title} onClose={onClose} submit={{ label: t.signIn.title, action, work }}>
      <Field
        label={t.signIn.user}
        value={user}
        onInput={setUser}
        required
        pattern="[^:]+"
        autocomplete="username"
      />
      <Field
        label={t.signIn.password}
        value={password}
        onInput={setPassword}
        password
        autocomplete="current-password"
        hint={t.signIn.anyPassword}
      />
      <p class="muted small">{t.signIn.certificate}</p>
      {!isSecureContext && <Notice tone="warn">{t.signIn.unencrypted}</Notice>}
    </Dialog>
  );
}
