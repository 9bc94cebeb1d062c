import type { ComponentChildren } from "preact";
import { Dialog } from "./dialog";
import { Warnings } from "./states";
import { Name } from "./text";

/** What the server has to say about a change that it has made. */
export function WarningsDialog(props: {
  title: string;
  path: string;
  warnings: string[];
  onClose: () => void;
  children?: ComponentChildren;
}) {
  return (
    <Dialog title={props.title} onClose={props.onClose}>
      <p>
        <Name text={props.path} />
      </p>
      {props.children}
      <Warnings warnings={props.warnings} />
    </Dialog>
  );
}
