// Other clients write, and answers are lost, between what the user sees and what the user confirms.
import { readFileSync } from "node:fs";
import type { Page } from "@playwright/test";
import type { Cluster } from "./support/cluster";
import { answerQuestion, button, card, confirm, expect, row, test } from "./support/fixtures";

const SHOP_ACL = ["world:anyone:cdra", "ip:127.0.0.1:cdrwa"];

async function replace(cluster: Cluster, path: string, value: string): Promise<void> {
  await cluster.shell(["deleteall", path]);
  await cluster.create(path, value);
}

/** The next such request reaches the server, but its answer does not reach the page. */
async function loseAnswer(page: Page, method: string): Promise<void> {
  let isLost = false;
  await page.route("**/api/node?*", async (route) => {
    if (isLost || route.request().method() !== method) return route.fallback();
    isLost = true;
    await route.fetch();
    return route.abort();
  });
}

test("Undo restores the value and the ACL of a parent that a client has created again", async ({
  page,
  cluster,
}) => {
  await cluster.create("/shop", "settings", SHOP_ACL);
  await cluster.create("/shop/prices", "42");
  const service = cluster.background("register", "--base-path", "/shop/services", "--address", "h:1", "web");
  const instances = () => cluster.run(["discover", "--base-path", "/shop/services", "web"]).catch(String);
  await expect.poll(instances).toBe("h:1");
  await page.goto(cluster.url("tree", { path: "/shop" }));
  await button(page, "Delete").click();
  await expect(page.getByRole("dialog").getByRole("listitem")).toContainText(["/shop", "/shop/prices"]);
  await confirm(page, "Delete 5 nodes");
  await expect(page.getByText("Deleted 5 nodes.")).toBeVisible();
  await expect.poll(instances).toBe("h:1");

  await button(page, "Undo").click();
  await expect(page.getByRole("dialog")).toContainText("created /shop again as a container");
  expect(await cluster.node("/shop")).toMatchObject({ data: "settings", acl: SHOP_ACL });
  expect((await cluster.node("/shop/prices")).data).toBe("42");
  await cluster.stop(service);
});

test("Undo keeps and names a node that another client has written since", async ({ page, cluster }) => {
  await cluster.create("/taken/child", "old");
  await page.goto(cluster.url("tree", { path: "/taken" }));
  await button(page, "Delete").click();
  await confirm(page, "Delete 2 nodes");
  await cluster.create("/taken", "theirs");
  await button(page, "Undo").click();
  await expect(page.getByRole("dialog").getByRole("listitem")).toHaveText(["/taken"]);
  expect((await cluster.node("/taken")).data).toBe("theirs");
  expect((await cluster.node("/taken/child")).data).toBe("old");
});

test("a delete that fails half-way and its repetition are undone together", async ({ page, cluster }) => {
  await cluster.create("/halfway/a");
  await cluster.create("/halfway/z/last", "last");
  const creates = Array.from({ length: 4000 }, (_, index) => `create /halfway/a/n${index} v`);
  await cluster.shell(["multi"], creates.join("\n"));
  await cluster.create("/halfway/z/gone");
  await page.goto(cluster.url("tree", { path: "/halfway" }));
  await button(page, "Delete").click();
  const dialog = page.getByRole("dialog");
  await expect(button(dialog, "Delete 4,005 nodes")).toBeEnabled();
  await replace(cluster, "/halfway/z/gone", "new");
  await button(dialog, "Delete 4,005 nodes").click();
  await expect(dialog).toContainText(/Deleted [\d,]+ nodes before the failure/);
  expect((await cluster.node("/halfway/z/gone")).data).toBe("new");
  await dialog.getByRole("button", { name: /^Delete (?!4,005)[\d,]+ nodes$/ }).click();
  await expect(dialog).toHaveCount(0);

  await button(page, "Undo").click();
  await expect(page.getByText(/^Restored 4,005 nodes/)).toBeVisible();
  expect(await cluster.api("GET", "count", { path: "/halfway" })).toMatchObject({ nodes: 4005 });
  expect((await cluster.node("/halfway/z/gone")).data).toBe("new");
  await cluster.shell(["deleteall", "/halfway"]);
});

test("a delete spares a node that its preview has not shown", async ({ page, cluster }) => {
  await cluster.create("/growing/old");
  await page.goto(cluster.url("tree", { path: "/growing" }));
  await button(page, "Delete").click();
  const dialog = page.getByRole("dialog");
  await expect(button(dialog, "Delete 2 nodes")).toBeEnabled();
  await cluster.create("/growing/new");
  await button(dialog, "Delete 2 nodes").click();
  await expect(dialog.getByRole("listitem").filter({ hasText: "/growing/new" })).toBeVisible();
  expect(await cluster.shell(["ls", "/growing"])).toBe("[new, old]");
  await dialog.getByLabel("Also delete the nodes that others create").check();
  await cluster.create("/growing/newer");
  await confirm(page, "Delete 3 nodes");
  await expect(page.getByText("Deleted 4 nodes.")).toBeVisible();
});

test("a lost answer leaves an Undo, and makes no conflict with the user's own text", async ({
  page,
  cluster,
}) => {
  await cluster.create("/unanswered/child", "child");
  await page.goto(cluster.url("tree", { path: "/unanswered" }));
  const dialog = page.getByRole("dialog");
  for (const [second, version] of [
    ["first", 1],
    ["changed", 3],
  ] as const) {
    await button(page, "Edit").click();
    await dialog.getByLabel("Value").fill(version === 1 ? "first" : "second");
    await loseAnswer(page, "PUT");
    await button(dialog, "Save").click();
    await expect(dialog.getByRole("alert")).toContainText("may or may not have been made");
    await dialog.getByLabel("Value").fill(second);
    await confirm(page, "Save");
    expect(await cluster.node("/unanswered")).toMatchObject({ data: second, stat: { version } });
    await expect(page.getByTestId("value")).toHaveText(second);
  }

  await button(page, "Delete").click();
  await loseAnswer(page, "DELETE");
  await button(dialog, "Delete 2 nodes").click();
  await expect(dialog.getByRole("alert")).toContainText("may or may not have been made");
  await confirm(page, "Cancel");
  await button(page, "Undo").click();
  await expect(page.getByText("Restored 2 nodes.")).toBeVisible();
  expect((await cluster.node("/unanswered/child")).data).toBe("child");
});

test("Undelete in an older row restores the older values", async ({ page, cluster }) => {
  for (const value of ["older", "newer"]) {
    await cluster.create("/twice/child", value);
    await cluster.shell(["deleteall", "/twice"]);
  }
  await page.goto(cluster.url("history", { path: "/twice" }));
  await expect(row(page, "deleted")).toHaveCount(2);
  await button(row(page, "deleted").last(), "Undelete").click();
  await confirm(page, "Restore 2 nodes");
  expect((await cluster.node("/twice/child")).data).toBe("older");
});

test("a node that was created again is a conflict for every write", async ({ page, cluster }) => {
  await cluster.create("/again", "0");
  await page.goto(cluster.url("tree", { path: "/again" }));
  const dialog = page.getByRole("dialog");
  const tasks = [
    ["Edit", "Value", "mine", "Save"],
    ["Edit the ACL", "ACL", "world:anyone:r", "Save"],
    ["Delete", "", "", "Delete 1 node"],
    ["Move", "New path", "/elsewhere", "Preview"],
  ] as const;
  for (const [round, [task, field, text, submit]] of tasks.entries()) {
    await expect(page.getByTestId("value")).toHaveText(String(round));
    await button(page, task).click();
    if (field) await dialog.getByLabel(field, { exact: true }).fill(text);
    await expect(button(dialog, submit)).toBeEnabled();
    await replace(cluster, "/again", String(round + 1));
    await button(dialog, submit).click();
    await expect(dialog).toContainText(/deleted and created again|The node has changed/);
    expect(await cluster.node("/again")).toMatchObject({ data: String(round + 1), stat: { aversion: 0 } });
    await confirm(page, "Cancel");
  }
});

test("a limit leaves the others of its tenant, however that is spelled", async ({ page, launch }) => {
  const cluster = await launch({ size: 1 });
  await cluster.run(["limit", "set", "--path", "/shop", "--reads", "50"]);
  await cluster.run(["limit", "set", "--address", "10.0.0.7", "--reads", "60"]);
  await page.goto(cluster.url("clients"));
  const dialog = page.getByRole("dialog");
  const open = async (kind: string, name: string) => {
    await button(page, "Set a limit").click();
    await dialog.getByLabel("Applies to").selectOption(kind);
    await dialog.getByRole("textbox", { name: kind, exact: true }).fill(name);
  };
  await open("Path", "/shop/");
  await expect(dialog.getByLabel("Reads/s")).toHaveValue("50");
  await dialog.getByLabel("Bytes/s").fill("5m");
  await cluster.run(["limit", "set", "--path", "/shop", "--watches", "7"]);
  await confirm(page, "Save");
  await open("Address", "10.0.0.7/32");
  await dialog.getByLabel("Writes/s").fill("10k");
  await confirm(page, "Save");
  await open("Identity", "anonymous");
  await dialog.getByLabel("Reads/s").fill("fast");
  await button(dialog, "Save").click();
  await expect(dialog.getByRole("alert")).toContainText("reads: expected a whole number");
  await dialog.getByLabel("Reads/s").fill("1");
  await button(dialog, "Save").click();
  await expect(dialog.getByRole("alert")).toContainText("a client without a login has no identity");
  await dialog.getByRole("textbox", { name: "Identity" }).fill("bob ");
  await confirm(page, "Save");
  await expect(page.getByText("no connected client has this identity")).toBeVisible();
  expect((await cluster.run(["limit", "list"])).split("\n")).toEqual([
    "path /shop: reads=50/s bytes=5242880/s watches=7",
    "identity bob: reads=1/s",
    "address 10.0.0.7: reads=60/s writes=10000/s",
  ]);

  await button(row(card(page, "Limits"), "bob"), "Remove").click();
  await cluster.run(["limit", "set", "--identity", "bob", "--watches", "3"]);
  await confirm(page, "Remove");
  expect(await cluster.run(["limit", "list"])).toContain("identity bob: watches=3");
});

test("an export returns to its path, and overwrites only what the preview has shown", async ({
  page,
  cluster,
}) => {
  await cluster.create("/prod/svc/key", "exported");
  await page.goto(cluster.url("tree", { path: "/prod/svc" }));
  const downloading = page.waitForEvent("download");
  await button(page, "Export").click();
  const buffer = readFileSync(await (await downloading).path());
  await button(page, "Delete").click();
  await confirm(page, "Delete 2 nodes");
  await expect(page.getByRole("navigation", { name: "Path of the node" })).toHaveText("/prod");

  const dialog = page.getByRole("dialog");
  await button(page, "Import").click();
  await dialog.getByLabel("File").setInputFiles({ name: "svc (1).jsonl", mimeType: "text/plain", buffer });
  await expect(dialog.getByLabel("Target path")).toHaveValue("/prod/svc");
  await dialog.getByLabel("Overwrite nodes that exist").check();
  await button(dialog, "Check the file").click();
  await expect(dialog.getByRole("listitem")).toHaveText(["/prod/svc", "/prod/svc/key"]);
  await cluster.create("/prod/svc/key", "theirs");
  await button(dialog, "Import 2 nodes").click();
  await expect(dialog.getByRole("alert")).toContainText("The node has changed.");
  expect((await cluster.node("/prod/svc/key")).data).toBe("theirs");
  await button(dialog, "Check the file").click();
  await dialog.getByRole("button", { name: /^Import \d/ }).click();
  await expect(dialog).toHaveCount(0);
  expect(await cluster.run(["import", "/prod/again", "-"], buffer.toString())).toContain("2 nodes created");
  expect((await cluster.node("/prod/svc/key")).data).toBe("exported");
});

test("a new name stays beside its node, and the preview shows the paths", async ({ page, cluster }) => {
  await cluster.create("/rename/other/child");
  await page.goto(cluster.url("tree", { path: "/rename/other" }));
  const dialog = page.getByRole("dialog");
  await button(page, "Move").click();
  await dialog.getByLabel("New path").fill("other2/");
  await button(dialog, "Preview").click();
  await expect(dialog.getByRole("listitem")).toHaveText(["/rename/other2", "/rename/other2/child"]);
  await confirm(page, "Move 2 nodes");
  expect(await cluster.shell(["ls", "/rename"])).toBe("[other2]");
});

test("a password is no digest, and Back to another node asks before it drops the text", async ({
  page,
  cluster,
}) => {
  await cluster.create("/typed/child");
  await page.goto(cluster.url("tree", { path: "/typed" }));
  await page.goto(cluster.url("tree", { path: "/typed/child" }));
  await expect(page.getByRole("navigation", { name: "Path of the node" })).toHaveText("/typed/child");
  const dialog = page.getByRole("dialog");
  await button(page, "Edit the ACL").click();
  await dialog.getByLabel("ACL", { exact: true }).fill("digest:carol:mypassword:cdrwa");
  await button(dialog, "Save").click();
  await expect(dialog.getByRole("alert")).toContainText("a hash, not the password");
  expect((await cluster.node("/typed/child")).acl).toEqual(["world:anyone:cdrwa"]);

  const back = () => page.evaluate(() => history.back());
  await answerQuestion(page, "dismiss", back);
  await expect(page).toHaveURL(/child$/);
  await expect(dialog.getByLabel("ACL", { exact: true })).toHaveValue(/mypassword/);
  await answerQuestion(page, "accept", back);
  await expect(dialog).toHaveCount(0);
});

test("a recursive ACL change opens no node that its preview has not shown", async ({ page, cluster }) => {
  await cluster.create("/opened/a");
  await page.goto(cluster.url("tree", { path: "/opened" }));
  const dialog = page.getByRole("dialog");
  await button(page, "Edit the ACL").click();
  await dialog.getByLabel("ACL", { exact: true }).fill("world:anyone:cdra");
  await dialog.getByRole("checkbox").check();
  await button(dialog, "Preview").click();
  await expect(dialog.getByRole("status").getByRole("listitem")).toHaveText(["/opened", "/opened/a"]);
  await cluster.create("/opened/secret", "", ["ip:127.0.0.1:cdrwa"]);
  await button(dialog, "Change 2 nodes").click();
  await expect(dialog.getByRole("alert")).toContainText("has changed this subtree");
  expect((await cluster.node("/opened/secret")).acl).toEqual(["ip:127.0.0.1:cdrwa"]);
  await button(dialog, "Preview").click();
  await confirm(page, "Change 3 nodes");
});
