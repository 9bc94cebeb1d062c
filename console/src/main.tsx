import { render } from "preact";
import { followLink, isLink } from "./api/link";
import { showAddress } from "./router";
import { App } from "./shell/app";

async function onAddress(): Promise<void> {
  if (isLink()) await followLink();
  showAddress();
}

addEventListener("hashchange", onAddress);
onAddress().then(() => render(<App />, document.getElementById("app") ?? document.body));
