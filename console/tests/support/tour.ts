import type { Page } from "@playwright/test";
import type { Cluster } from "./cluster";
import { button, card, confirm, expect } from "./fixtures";

const CONFIG = "/app/billing/config";

/** What is done with each view and dialog once it is shown. */
type Visit = (name: string) => Promise<void>;

/** Gives every view something to show. */
export async function populate(cluster: Cluster): Promise<void> {
  const config = (pool: number) =>
    `{"database":{"host":"db.internal","port":5432,"pool":${pool}},"currencies":["EUR","CNY"],"audit":true}`;
  await cluster.create(CONFIG, config(8));
  for (const pool of [16, 32]) await cluster.shell(["set", CONFIG, config(pool)]);
  for (const name of ["billing/owner", "search/shards", "old/a", "old/b"])
    await cluster.create(`/app/${name}`, "team-billing");
  await cluster.shell(["deleteall", "/app/old"]);
  await cluster.create("/secrets", "", ["ip:10.0.0.1:cdrwa"]);
  await cluster.run(["limit", "set", "--path", "/queue", "--reads", "120", "--writes", "40"]);
  await cluster.run(["role", "grant", "billing", "--path", "/app/billing", "--permissions", "cdrw"]);
  await cluster.run(["user", "add", "billing", "--role", "billing", "--password-stdin"], "secret\n");
  for (const { id, client } of cluster.servers) {
    const session = ["--servers", client, "--auth", `digest:worker-${id}:secret`];
    cluster.background("lock", ...session, "/locks/report", "--", "sleep", "600");
    cluster.background("elect", ...session, "--id", `scheduler-${id}`, "/scheduler", "--", "sleep", "600");
    cluster.background("register", ...session, "--address", `10.0.0.${id}:8080`, "web");
  }
  await cluster.api("PUT", "slow", {}, { threshold_ms: 0 });
  await cluster.create("/app/scratch");
}

/** The name, the view, its parameters, and a text that shows that it is complete. */
const VIEWS: [string, string, Record<string, string>, string][] = [
  ["ensemble", "ensemble", {}, "one-host"],
  ["tree", "tree", { path: CONFIG }, "db.internal"],
  ["search", "tree", { path: CONFIG, q: "billing" }, "team-billing"],
  ["history", "history", { path: "/app" }, "/app/old"],
  ["versions", "history", { path: CONFIG, tab: "versions" }, "db.internal"],
  ["clients", "clients", {}, "digest:worker"],
  ["locks", "locks", {}, "10.0.0.3:8080"],
  ["access", "access", { user: "billing", path: CONFIG }, "/app/billing"],
];

export async function visitViews(page: Page, cluster: Cluster, visit: Visit): Promise<void> {
  for (const [name, view, parameters, text] of VIEWS) {
    await page.goto(cluster.url(view, parameters));
    await expect(page.getByRole("main")).toContainText(text);
    await visit(name);
  }
}

export async function visitDialogs(page: Page, cluster: Cluster, visit: Visit): Promise<void> {
  const dialog = page.getByRole("dialog");
  const open = async (name: string, { within = "", prepare = async () => {} } = {}) => {
    await button(within ? card(page, within) : page, name).press("Enter");
    await expect(dialog).toBeVisible();
    await prepare();
    await visit(["dialog", within, name].join(" ").toLowerCase().replace(/ +/g, "-"));
    await button(dialog, "Cancel").press("Enter");
  };
  const preview = async () => {
    await button(dialog, "Preview").press("Enter");
    await expect(dialog.getByRole("status")).toBeVisible();
  };
  const select = async (path: string) => {
    await page.goto(cluster.url("tree", { path }));
    await expect(page.getByRole("navigation", { name: "Path of the node" })).toHaveText(path);
  };

  await select("/app");
  await button(page, "Show sizes").click();
  await expect(card(page, "Sizes")).toContainText("/app/billing");
  await visit("state-sizes");
  for (const name of ["Sign in", "New child", "Import", "Delete"]) await open(name);
  for (const name of ["Copy", "Move"])
    await open(name, { prepare: () => dialog.getByLabel("New path").fill("/other").then(preview) });
  await open("Edit the ACL", { prepare: () => dialog.getByRole("checkbox").check().then(preview) });
  await select(CONFIG);
  await open("Edit", {
    prepare: async () => {
      await button(dialog, "Indent JSON").click();
      await cluster.shell(["set", CONFIG, '{"database":{"host":"db.internal","port":5432,"pool":64}}']);
      await button(dialog, "Save").click();
      await expect(dialog.getByTestId("diff")).toBeVisible();
    },
  });
  await select("/app/scratch");
  await button(page, "Delete").click();
  await confirm(page, "Delete 1 node");
  await visit("state-undo");

  await page.goto(cluster.url("history", { path: "/app/old" }));
  await open("Undelete this subtree");
  await page.goto(cluster.url("history", { path: CONFIG, tab: "versions" }));
  await page.getByLabel("To: Version 1").click();
  await expect(card(page, "Value of version 1")).toBeVisible();
  await open("Restore this version");

  await page.goto(cluster.url("clients", { search: "worker-1" }));
  for (const name of ["Set a limit", "Remove", "Change the threshold"]) await open(name);
  await card(page, "Sessions").getByRole("link").first().click();
  await expect(dialog).toBeVisible();
  await visit("dialog-session");
  await open("Close the session");

  await page.goto(cluster.url("access"));
  for (const name of ["Enable", "Add a user", "New password", "Add a role"]) await open(name);
  for (const within of ["Users", "Roles"])
    for (const name of ["Grant", "Revoke", "Remove"]) await open(name, { within });
  await page.goto(cluster.url("ensemble"));
  await open("Transfer the leader");
}
