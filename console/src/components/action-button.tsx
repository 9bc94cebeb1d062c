import type { ComponentChildren } from "preact";
import { type Right, useRestriction } from "../session";
import { announce } from "./announcement";

interface Props {
  right: Right;
  onClick: () => void;
  /** Another reason why it is not available. */
  unavailable?: string | false;
  class?: string;
  children: ComponentChildren;
}

/** A button that changes something. If the user may not, it stays focusable and says why. */
export function ActionButton({ right, onClick, unavailable, ...rest }: Props) {
  const reason = useRestriction(right) ?? (unavailable || undefined);
  return (
    <button
      type="button"
      aria-disabled={Boolean(reason)}
      title={reason}
      onClick={reason ? () => announce(reason) : onClick}
      {...rest}
    />
  );
}
