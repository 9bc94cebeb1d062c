import { button, card, confirm, expect, fact, row, signIn, signInByLink, test } from "./support/fixtures";

test("follows the change feed, and misses nothing during a pause", async ({ page, cluster }) => {
  await cluster.create("/feed");
  await page.goto(cluster.url("history", { path: "/feed" }));
  const rows = card(page, "Changes").locator("tbody tr");
  await expect(rows).toHaveText([/created\/feed/]);
  await cluster.shell(["create", "/feed/a"]);
  await cluster.shell(["create", "/outside"]);
  await expect(rows).toHaveText([/created\/feed\/a/, /created\/feed/]);
  await button(page, "Pause").click();
  await expect(page.getByText("Paused")).toBeVisible();
  await cluster.shell(["set", "/feed/a", "x"]);
  await cluster.shell(["delete", "/feed/a"]);
  await expect(rows).toHaveCount(2);
  await button(page, "Resume").click();
  await expect(rows).toHaveText([/deleted/, /value set/, /created/, /created/]);
});

test("compares any two versions of a node, and restores one", async ({ page, cluster }) => {
  await cluster.create("/versions", '{"timeout":10,"mode":"a"}');
  await cluster.shell(["set", "/versions", '{"timeout":20,"mode":"a"}']);
  await cluster.shell(["set", "/versions", '{"timeout":30,"mode":"a"}']);
  await page.goto(cluster.url("tree", { path: "/versions" }));
  await page.getByRole("link", { name: "Versions", exact: true }).click();
  const changed = page.getByTestId("diff").locator(".added, .removed");
  await expect(changed).toHaveText(['- "timeout": 20,', '+ "timeout": 30,']);
  await page.getByLabel("From: Version 0").click();
  await page.reload();
  await expect(changed).toHaveText(['- "timeout": 10,', '+ "timeout": 30,']);

  await expect(button(page, "Restore this version")).toBeDisabled();
  await page.getByLabel("To: Version 1").click();
  await button(page, "Restore this version").click();
  const dialog = page.getByRole("dialog");
  await expect(dialog.locator(".added, .removed")).toHaveText(['- "timeout": 30,', '+ "timeout": 20,']);
  await cluster.shell(["set", "/versions", "theirs"]);
  await button(dialog, "Restore version 1").click();
  await expect(dialog.locator(".removed")).toHaveText("-theirs");
  expect((await cluster.node("/versions")).data).toBe("theirs");
  await confirm(page, "Overwrite version 3");
  await expect(card(page, "Value of version 4")).toBeVisible();
  expect((await cluster.node("/versions")).data).toBe('{"timeout":20,"mode":"a"}');
  await expect(row(page, "created")).toContainText("super 127.0.0.1");
});

test("past values are not shown to a user who is no administrator", async ({ page, launch }) => {
  const cluster = await launch({ size: 1, signedOut: true });
  const bob = { user: "bob", password: "secret" };
  await cluster.addUser(bob);
  await cluster.create("/db", "the old password");
  await cluster.shell(["set", "/db", "removed"]);
  await page.goto(cluster.url("tree", { path: "/db" }));
  await signIn(page, bob);
  await expect(page.getByTestId("value")).toHaveText("removed");
  await page.getByRole("link", { name: "Versions", exact: true }).click();
  await expect(card(page, "Versions")).toContainText("This needs an administrator.");
  await expect(page.getByRole("main")).not.toContainText("the old password");
  await button(page, "Changes").click();
  await expect(row(page, "value set")).toContainText("/db");

  await button(page, "Versions").click();
  await page.goto(await cluster.link());
  await expect(page.getByTestId("diff")).toContainText("the old password");
});

test("shows a recursive delete as one row, and undeletes it", async ({ page, cluster }) => {
  await cluster.create("/gone/a/b", "precious");
  await page.goto(cluster.url("history", { path: "/gone" }));
  await button(page, "Undelete this subtree").click();
  await expect(page.getByText("There is nothing to undelete")).toBeVisible();
  await confirm(page, "Cancel");

  await cluster.shell([], "addauth digest bob:x\ndeleteall /gone\n");
  const oneRow = [/deleted 3 nodes\/gone–bob 127\.0\.0\.1/];
  await expect(row(page, "deleted")).toHaveText(oneRow);
  await page.reload();
  await expect(row(page, "deleted")).toHaveText(oneRow);
  await button(row(page, "deleted"), "Undelete").click();
  await expect(page.getByRole("dialog")).toContainText("bob (127.0.0.1) deleted 3 nodes");
  await expect(fact(page.getByRole("dialog"), "To create")).toHaveText("3");
  expect(await cluster.shell(["ls", "/"])).not.toContain("gone");
  await confirm(page, "Restore 3 nodes");
  expect(await cluster.shell(["get", "/gone/a/b"])).toBe("precious");
});

test("lets the user pick one of several deletions", async ({ page, cluster }) => {
  for (const name of ["one", "two"]) {
    await cluster.create(`/several/${name}/leaf`, name);
    await cluster.shell(["delete", `/several/${name}/leaf`]);
  }
  await page.goto(cluster.url("history", { path: "/several" }));
  await button(page, "Undelete this subtree").click();
  await page.getByRole("dialog").getByRole("combobox").selectOption({ index: 2 });
  await confirm(page, "Restore 1 node");
  expect(await cluster.shell(["get", "/several/one/leaf"])).toBe("one");
  expect(await cluster.shell(["ls", "/several/two"])).not.toContain("leaf");
});

test("pages through the changes without losing or repeating one", async ({ page, cluster }) => {
  await cluster.create("/paged");
  const paths = Array.from({ length: 205 }, (_, index) => `/paged/n${index}`);
  await cluster.shell(["multi"], paths.map((path) => `create ${path}`).join("\n"));
  await page.goto(cluster.url("history", { path: "/paged" }));
  const shown = page.locator('[data-title="Path"]');
  const link = (name: string) => page.locator(`nav a:text-is("${name}")`);
  await expect(shown).toHaveCount(100);
  // It pushes a row to the second page.
  await cluster.create("/paged/live");
  const all = ["/paged", ...paths, "/paged/live"].reverse();
  await expect(shown).toHaveText(all.slice(0, 100));
  await link("Older").click();
  await expect(shown).toHaveText(all.slice(100, 200));
  await link("Older").click();
  await expect(shown).toHaveText(all.slice(200));
  await expect(link("Older")).toHaveCount(0);
  await link("Newer").click();
  await expect(shown).toHaveText(all.slice(100, 200));
});

test.describe("east of Greenwich", () => {
  test.use({ timezoneId: "Asia/Shanghai" });

  test("filters by type, user and time", async ({ page, cluster }) => {
    await cluster.create("/who");
    const first = (await cluster.node("/who")).stat.ctime;
    // The time fields have whole seconds.
    await expect.poll(() => Math.floor(Date.now() / 1000)).toBeGreaterThan(first / 1000);
    await cluster.shell([], "addauth digest alice:x\ncreate /who/a\nset /who/a 1\n");
    await signInByLink(page, await cluster.link(cluster.server(2)));
    await page.goto(cluster.url("history", { path: "/who" }, cluster.server(2)));
    const shown = page.locator('[data-title="Path"]');
    await expect(row(page, "value set")).toContainText("alice 127.0.0.1");

    await page.getByLabel("Type").selectOption("created");
    await page.getByLabel("User or address").fill("alice");
    await button(page, "Filter").click();
    await page.reload();
    await expect(shown).toHaveText(["/who/a"]);
    await cluster.create("/who/other");
    await cluster.shell([], "addauth digest alice:x\nset /who/a 2\ncreate /who/b\n");
    await expect(shown).toHaveText(["/who/b", "/who/a"]);

    const filterByTime = async (label: string, time: number) => {
      await page.getByRole("link", { name: "Clear the filters" }).click();
      await expect(shown).toHaveCount(6);
      const local = new Date(time + 8 * 3_600_000).toISOString().slice(0, 19).replace(/:00$/, "");
      await page.getByLabel(label).fill(local);
      await button(page, "Filter").click();
    };
    await filterByTime("Until", first);
    await expect(shown).toHaveText(["/who"]);
    await filterByTime("Since", first + 1000);
    await expect(shown).toHaveText(["/who/b", "/who/a", "/who/other", "/who/a", "/who/a"]);
  });
});
