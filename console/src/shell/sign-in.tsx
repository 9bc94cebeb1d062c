import { useState } from "preact/hooks";
import { authorizationOf, signIn } from "../api/credentials";
import { ApiError, call } from "../api/http";
import { useAction } from "../api/query";
import type { Session } from "../api/types";
import { Checkbox, Field } from "../components/controls";
import { Dialog } from "../components/dialog";
import { Notice } from "../components/states";
import { t } from "../i18n";

/** What the server makes of a login. A refusal is an error. */
async function sessionWith(authorization: string, present: Session | undefined): Promise<Session> {
  const wrong = new ApiError("wrong_login", "");
  const asked = call<Session>("GET", "session", { query: { verify: true }, authorization });
  const session = await asked.catch((error) => {
    throw ApiError.from(error).code === "not_signed_in" ? wrong : error;
  });
  // The wrong password of an administrator also takes away the rights of a link.
  const costsRights = present?.administrator && !session.administrator;
  if (session.sign_in_required || (!session.login_known && costsRights)) throw wrong;
  return session;
}

export function SignInDialog({ session, onClose }: { session?: Session; onClose: () => void }) {
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  const header = authorizationOf(user, password);
  const [unknown, setUnknown] = useState<string>();
  const [accepted, setAccepted] = useState<string>();
  const action = useAction();
  const work = async () => {
    const { login_known } = await sessionWith(header, session);
    if (!login_known && accepted !== header) return setUnknown(header);
    signIn(header);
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
      />
      {unknown === header && (
        <>
          <Notice tone="bad">{t.signIn.unknown}</Notice>
          <Checkbox
            label={t.signIn.useUnknown}
            checked={accepted === header}
            onChange={(checked) => setAccepted(checked ? header : undefined)}
          />
        </>
      )}
      <p class="muted small">{t.signIn.certificate}</p>
      {!isSecureContext && <Notice tone="warn">{t.signIn.unencrypted}</Notice>}
    </Dialog>
  );
}
