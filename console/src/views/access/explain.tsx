import { useQuery } from "../../api/query";
import type { Access, Explanation } from "../../api/types";
import { Card, Facts, Select } from "../../components/controls";
import { PathForm } from "../../components/path-form";
import { Loaded, Notice } from "../../components/states";
import { Name, NodeLink, spelledOut } from "../../components/text";
import { t } from "../../i18n";
import { navigate, type Parameters } from "../../router";
import { AclList } from "../tree/acl";
import { Permissions } from "./lists";
import { getExplanation } from "./requests";

export function ExplainCard({ access, parameters }: { access: Access; parameters: Parameters }) {
  const user = parameters.user || undefined;
  const path = parameters.path || "/";
  // The answer follows the users and roles, which the view polls.
  const query = useQuery([user, path, JSON.stringify(access)], (signal) =>
    getExplanation(user, path, signal),
  );
  // A link may name a user who has been removed.
  const names = new Set([...access.users.map(({ name }) => name), ...(user ? [user] : [])]);
  const options = [...names].map((name) => ({ value: name, label: spelledOut(name) }));
  const submit = (typed: string) =>
    typed === path ? query.reload() : navigate("access", { user, path: typed });
  return (
    <Card title={t.explain.title}>
      <p class="muted">{t.explain.hint}</p>
      <div class="row toolbar">
        <Select
          label={t.explain.client}
          options={[{ value: "", label: t.clients.anonymous }, ...options]}
          value={user ?? ""}
          onChange={(user) => navigate("access", { user, path })}
        />
        <PathForm label={t.columns.path} button={t.explain.title} path={path} onSubmit={submit} />
      </div>
      <Loaded query={query}>{(answer) => <Answer answer={answer} />}</Loaded>
    </Card>
  );
}

function Answer({ answer }: { answer: Explanation }) {
  const { protected_by, acl } = answer;
  const grants = (
    <ul class="stack tight">
      {answer.grants.map(({ role, path, permissions }) => (
        <li key={`${role} ${path}`} class="row">
          <Name text={role} />
          <NodeLink path={path} />
          <Permissions letters={permissions} />
        </li>
      ))}
      {answer.grants.length === 0 && <li class="muted">{t.access.none}</li>}
    </ul>
  );
  return (
    <>
      <Facts
        facts={[
          [t.columns.path, <NodeLink key="path" path={answer.path} />],
          [t.access.permissions, <Permissions key="result" letters={answer.permissions} />],
          [t.explain.protectedBy, protected_by ? <NodeLink path={protected_by} /> : t.explain.unprotected],
          [t.roles.grants, grants],
          [t.acl.title, acl ? <AclList acl={acl} /> : t.explain.noNode],
        ]}
      />
      {answer.user !== null && !answer.can_log_in && <Notice tone="warn">{t.explain.cannotLogIn}</Notice>}
      {!answer.is_enabled && <Notice>{t.explain.notEnabled}</Notice>}
    </>
  );
}
