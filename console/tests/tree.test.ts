import { readFileSync } from "node:fs";
import { button, card, confirm, expect, fact, signInByLink, test, treeItem } from "./support/fixtures";

test("browses lazily and in pages, and every node has a URL", async ({ page, cluster }) => {
  await cluster.create("/browse/closed/inner");
  await cluster.create("/browse/many");
  const creates = Array.from({ length: 450 }, (_, index) => `create /browse/many/n${1000 + index} v${index}`);
  await cluster.shell(["multi"], creates.join("\n"));
  const listed: (string | null)[] = [];
  page.on("request", (request) => listed.push(new URL(request.url()).searchParams.get("path")));

  await page.goto(cluster.url("tree"));
  await treeItem(page, "browse").click();
  await treeItem(page, "many").click();
  const children = page.locator('[role="treeitem"][aria-setsize="450"]');
  await expect(children).toHaveCount(200);
  await page.getByText("Load 200 more (200 of 450)").click();
  await page.getByText("Load 50 more (400 of 450)").click();
  await expect(children).toHaveCount(450);
  expect(listed).toContain("/browse/many");
  expect(listed).not.toContain("/browse/closed");

  await treeItem(page, "n1449").click();
  await expect(page).toHaveURL(/#\/tree\?path=\/browse\/many\/n1449$/);
  await page.reload();
  await expect(page.getByTestId("value")).toHaveText("v449");
  await expect(treeItem(page, "n1449")).toHaveAttribute("aria-selected", "true");
  await expect(treeItem(page, "n1449")).toBeInViewport();
  await page.goBack();
  await expect(fact(card(page, "Stat"), "Children")).toHaveText("450");

  // The filter also finds the children of later pages, and stays while one of them is selected.
  const shown = page.locator('[role="treeitem"][aria-level="4"]');
  const filter = page.getByLabel("Filter the children of many");
  await filter.fill("N144");
  await expect(shown).toHaveCount(10);
  await treeItem(page, "n1442").click();
  await page.reload();
  await expect(page.getByTestId("value")).toHaveText("v442");
  await expect(shown).toHaveCount(10);
  await filter.fill("none");
  await expect(shown).toHaveText(["n1442", "No child matches"]);
  await filter.fill("");
  await expect(children).toHaveCount(200);
});

test("searches by name and by content", async ({ page, cluster }) => {
  await cluster.create("/find/a/needle", "plain");
  await cluster.create("/find/b/other", "has a NEEDLE inside");
  await cluster.create("/find/b/hay", "hay");
  await page.goto(cluster.url("tree"));
  const results = card(page, "Search results").getByRole("listitem");
  await page.getByRole("searchbox", { name: "Search" }).fill("needle");
  await page.keyboard.press("Enter");
  await expect(results).toHaveText([/^\/find\/a\/needle/, /^\/find\/b\/other.*NEEDLE/]);
  await page.getByLabel("Search in").selectOption("data");
  await button(page, "Search").click();
  await expect(results).toHaveText([/^\/find\/b\/other/]);
  await results.getByRole("link").click();
  await expect(page.getByTestId("value")).toHaveText("has a NEEDLE inside");
  await page.goto(cluster.url("tree", { q: "hay", in: "name", below: "/find/a" }));
  await expect(page.getByText("Nothing found")).toBeVisible();
});

test("creates, reads, edits and deletes", async ({ page, cluster }) => {
  await cluster.create("/crud");
  await page.goto(cluster.url("tree", { path: "/crud" }));
  const dialog = page.getByRole("dialog");
  await button(page, "New child").click();
  await dialog.getByLabel("Name").fill("app/config");
  await dialog.getByLabel("Value").fill('{"a":1}');
  await confirm(page, "Create");
  await expect(treeItem(page, "config")).toHaveAttribute("aria-selected", "true");
  expect(await cluster.shell(["get", "/crud/app/config"])).toBe('{"a":1}');

  const value = page.getByTestId("value");
  await expect(value).toHaveText('{\n  "a": 1\n}');
  await button(page, "Text").click();
  await expect(value).toHaveText('{"a":1}');
  await button(page, "Hex").click();
  await expect(value).toContainText("00000000  7b 22 61 22 3a 31 7d");

  await button(page, "Edit").click();
  await dialog.getByLabel("Value").fill("second");
  await confirm(page, "Save");
  await expect(fact(card(page, "Stat"), "Version")).toHaveText("1");
  expect(await cluster.shell(["get", "/crud/app/config"])).toBe("second");

  await button(page, "Edit the ACL").click();
  await dialog.getByLabel("ACL", { exact: true }).fill("world:anyone");
  await button(dialog, "Save").click();
  await expect(dialog.getByRole("alert")).toContainText("The input is not valid.");
  await dialog.getByLabel("ACL", { exact: true }).fill("world:anyone:ra");
  await confirm(page, "Save");
  await expect(card(page, "ACL").getByRole("listitem")).toHaveText("world:anyonereadadmin");

  await treeItem(page, "crud").click();
  await expect(fact(card(page, "Stat"), "Children")).toHaveText("1");
  await button(page, "Delete").click();
  await expect(dialog).toContainText("This deletes 3 nodes");
  await confirm(page, "Cancel");
  expect(await cluster.shell(["ls", "/crud"])).toBe("[app]");
  await button(page, "Delete").click();
  await confirm(page, "Delete 3 nodes");
  await expect(treeItem(page, "crud")).toHaveCount(0);
  expect(await cluster.shell(["ls", "/"])).not.toContain("crud");
});

test("a version conflict loses neither side's text", async ({ page, cluster }) => {
  await cluster.create("/conflict", "original");
  await page.goto(cluster.url("tree", { path: "/conflict" }));
  const dialog = page.getByRole("dialog");
  await button(page, "Edit").click();
  await dialog.getByLabel("Value").fill("mine");
  await cluster.shell(["set", "/conflict", "theirs"]);
  await expect(page.getByTestId("value")).toHaveText("theirs");
  await button(dialog, "Save").click();
  await expect(dialog.getByTestId("diff")).toContainText("+theirs");
  await page.keyboard.press("Escape");
  await page.keyboard.press("Escape");
  await expect(dialog.getByLabel("Value")).toHaveText("mine");
  expect(await cluster.shell(["get", "/conflict"])).toBe("theirs");
  await confirm(page, "Overwrite version 1");
  expect(await cluster.shell(["get", "/conflict"])).toBe("mine");

  await expect(page.getByTestId("value")).toHaveText("mine");
  await button(page, "Delete").click();
  await cluster.shell(["set", "/conflict", "again"]);
  await button(dialog, "Delete 1 node").click();
  await expect(dialog.getByRole("alert")).toContainText("nothing was deleted");
  await confirm(page, "Cancel");

  await button(page, "Edit").click();
  await dialog.getByLabel("Value").fill("orphan");
  await cluster.shell(["delete", "/conflict"]);
  await button(dialog, "Save").click();
  await expect(dialog.getByRole("alert")).toContainText("There is no such node.");
  await expect(dialog.getByLabel("Value")).toHaveText("orphan");
});

test("exports a subtree and imports it elsewhere", async ({ page, cluster }) => {
  await cluster.create("/source/text", "héllo");
  await cluster.create("/source/deep/binary", { base64: "AP8Q" });
  await page.goto(cluster.url("tree", { path: "/source" }));
  const downloading = page.waitForEvent("download");
  await button(page, "Export").click();
  const download = await downloading;
  expect(download.suggestedFilename()).toBe("source.jsonl");
  const buffer = readFileSync(await download.path());

  const dialog = page.getByRole("dialog");
  await button(page, "Import").click();
  await dialog.getByLabel("Target path").fill("/copy");
  await dialog
    .getByLabel("File")
    .setInputFiles({ name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("no export") });
  await button(dialog, "Check the file").click();
  await expect(dialog.getByRole("alert")).toContainText("The input is not valid.");
  await dialog.getByLabel("File").setInputFiles({ name: "a.jsonl", mimeType: "text/plain", buffer });
  await button(dialog, "Check the file").click();
  await expect(fact(dialog, "To create")).toHaveText("4");
  expect(await cluster.shell(["ls", "/"])).not.toContain("copy");
  await confirm(page, "Import 4 nodes");
  await expect(treeItem(page, "copy")).toHaveAttribute("aria-selected", "true");
  expect((await cluster.node("/copy/text")).data).toBe("héllo");
  expect((await cluster.node("/copy/deep/binary")).data).toEqual({ base64: "AP8Q" });
});

test("changes made at another server appear live", async ({ page, cluster }) => {
  await cluster.create("/live", "before");
  await signInByLink(page, await cluster.link(cluster.server(2)));
  await page.goto(cluster.url("tree", { path: "/live" }, cluster.server(2)));
  await expect(page.getByText("Live", { exact: true })).toBeVisible();
  await expect(page.getByTestId("value")).toHaveText("before");
  await cluster.shell(["create", "/live/new"]);
  await expect(treeItem(page, "new")).toBeVisible();
  await cluster.shell(["set", "/live", "after"]);
  await expect(page.getByTestId("value")).toHaveText("after");
  await cluster.shell(["deleteall", "/live"]);
  await expect(treeItem(page, "live")).toHaveCount(0);
  await expect(page.getByRole("link", { name: "See its history" })).toBeVisible();
  await cluster.shell(["create", "/live", "back"]);
  await expect(page.getByTestId("value")).toHaveText("back");
});

test("copies, moves and changes ACLs recursively, each after a dry run", async ({ page, cluster }) => {
  for (const name of ["n10", "n2"]) await cluster.create(`/bulk/a/${name}`, name);
  await page.goto(cluster.url("tree", { path: "/bulk/a" }));
  await expect(page.locator('[role="treeitem"][aria-level="4"]')).toHaveText(["n2", "n10"]);
  const dialog = page.getByRole("dialog");
  const preview = async (to: string, outcome: string) => {
    await dialog.getByLabel("New path").fill(to);
    await button(dialog, "Preview").click();
    await expect(dialog).toContainText(outcome);
  };

  await button(page, "Copy").click();
  await preview("/bulk/other", "This copies 3 nodes");
  await preview("/bulk", "The node exists already.");
  await preview("/bulk/b", "This copies 3 nodes");
  expect(await cluster.shell(["ls", "/bulk"])).toBe("[a]");
  await confirm(page, "Copy 3 nodes");
  await expect(treeItem(page, "b")).toHaveAttribute("aria-selected", "true");

  await button(page, "Move").click();
  await preview("/bulk/c", "This creates 3 nodes");
  expect(await cluster.shell(["ls", "/bulk"])).toBe("[a, b]");
  await confirm(page, "Move 3 nodes");
  expect(await cluster.shell(["ls", "/bulk"])).toBe("[a, c]");
  await expect(treeItem(page, "c")).toHaveAttribute("aria-selected", "true");

  await button(page, "Edit the ACL").click();
  await dialog.getByLabel("ACL", { exact: true }).fill("world:anyone:r");
  await dialog.getByRole("checkbox").check();
  await button(dialog, "Preview").click();
  await expect(dialog).toContainText("This changes 3 nodes.");
  // The second half of a double click.
  await button(dialog, "Change 3 nodes").dispatchEvent("click", { detail: 2 });
  expect((await cluster.node("/bulk/c/n10")).acl).toEqual(["world:anyone:cdrwa"]);
  await confirm(page, "Change 3 nodes");
  expect(await cluster.node("/bulk/c/n10")).toMatchObject({ data: "n10", acl: ["world:anyone:r"] });
});

test("Undo brings back the last delete, and not the one before it", async ({ page, cluster }) => {
  for (const name of ["unwanted", "wanted"]) await cluster.create(`/undo/${name}`, name);
  await page.goto(cluster.url("tree", { path: "/undo/unwanted" }));
  await button(page, "Delete").click();
  await confirm(page, "Delete 1 node");
  await expect(fact(card(page, "Stat"), "Children")).toHaveText("1");
  await button(page, "Delete").click();
  await confirm(page, "Delete 2 nodes");
  await button(page, "Undo").click();
  await expect(button(page, "Undo")).toHaveCount(0);
  await expect(treeItem(page, "undo")).toHaveAttribute("aria-selected", "true");
  expect(await cluster.shell(["ls", "/undo"])).toBe("[wanted]");
  expect((await cluster.node("/undo/wanted")).data).toBe("wanted");
});
