import type { ComponentChildren } from "preact";
import { Badge } from "../../components/controls";
import { Name } from "../../components/text";
import { t } from "../../i18n";
import { count } from "../../lib/format";
import { PERMISSIONS } from "../tree/acl";

export type Permission = (typeof PERMISSIONS)[number];

/** The server's `none` contains no letter of a permission. */
export function permissionsOf(letters: string): Permission[] {
  return PERMISSIONS.filter((letter) => letters.includes(letter));
}

export function Permissions({ letters }: { letters: string }) {
  const granted = permissionsOf(letters);
  return (
    <span class="row">
      {granted.map((letter) => (
        <Badge key={letter}>{t.acl.permissions[letter]}</Badge>
      ))}
      {granted.length === 0 && <span class="muted">{t.acl.none}</span>}
    </span>
  );
}

/** Names side by side, followed by `children`. Those beyond `most` are only counted. */
export function Names({
  names,
  most,
  children,
}: {
  names: string[];
  most?: number;
  children?: ComponentChildren;
}) {
  const shown = names.slice(0, most);
  return (
    <span class="row names">
      {shown.map((name) => (
        <Name key={name} text={name} />
      ))}
      {shown.length < names.length && (
        <span class="muted">{t.andMore(count(names.length - shown.length))}</span>
      )}
      {children || (names.length === 0 && <span class="muted">{t.access.none}</span>)}
    </span>
  );
}
