import { render } from "preact";
import { followLink, isLink } from "./api/link";
import { showAddress, shownHash } from "./router";
import { App } from "./shell/app";

async function onAddress(): Promise<void> {
  if (isLink()) await followLink(shownHash);
  showAddress();
}

addEventListener("hashchange", onAddress);
onAddress().then(() => render(<App />, document.getElementById("app") ?? document.body));
