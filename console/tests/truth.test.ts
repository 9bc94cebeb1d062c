// What the console shows stays true while the ensemble changes, and leads somewhere.
import type { Ensemble, ServerRefusals } from "../src/api/types";
import { onlyFor, SUPER } from "./support/cluster";
import { button, card, confirm, expect, fact, row, signIn, test, treeItem } from "./support/fixtures";

test("a login that nothing knows is refused, and is not sent again", async ({ page, launch }) => {
  const cluster = await launch({ size: 1 });
  const bob = { user: "bob", password: "secret" };
  await cluster.addUser(bob);
  await page.goto(cluster.url("clients"));
  const dialog = page.getByRole("dialog");
  const attempt = async (user: string, password: string, outcome: string) => {
    await dialog.getByLabel("User", { exact: true }).fill(user);
    await dialog.getByLabel("Password").fill(password);
    await button(dialog, "Sign in").click();
    await expect(dialog.getByRole("alert")).toContainText(outcome);
    expect(await page.evaluate(() => Object.keys(sessionStorage))).toEqual(["oxkeeper.session"]);
  };
  await button(page, "Sign in").click();
  await attempt(SUPER.user, "wrong", "The name or the password is wrong.");
  await attempt("bobb", bob.password, "No user and no ACL has this name and password.");
  await dialog.getByLabel("Use them as a new identity").check();
  await confirm(page, "Sign in");
  await button(page, "Change the threshold").click();
  await page.getByLabel("Threshold in ms").fill("5m");
  await confirm(page, "Save");
  await expect(card(page, "Slowest requests")).toContainText(/threshold 300,?000 ms/);
  const events = await cluster.run(["events"]);
  expect(events).toContain("slowThreshold");
  expect(events).not.toContain("bobb");

  await button(page, "Sign out").click();
  await signIn(page, bob);
  await cluster.api("POST", "access", { confirm: "true" }, { action: "enable" });
  await cluster.api("POST", "access", {}, { action: "set_password", name: "bob", password: "other" });
  await expect(page.getByText("Your password has changed or expired.")).toBeVisible();
  expect(await page.evaluate(() => Object.keys(sessionStorage))).toEqual([]);
});

test("the findings follow a member that returns at once, and no session is the console's own", async ({
  page,
  launch,
}) => {
  const cluster = await launch();
  await page.goto(cluster.url("clients"));
  await expect(card(page, "Sessions")).toContainText("No client is connected");
  await page.getByLabel("Also those of consoles").check();
  await expect(card(page, "Sessions").locator("tbody tr")).toHaveCount(1);
  await expect(fact(page.locator(".totals"), "Connections")).toHaveText("0");
  const { members } = await cluster.api<Ensemble>("GET", "ensemble");
  expect(members.map(({ counters }) => counters?.connections)).toEqual([0, 0, 0]);

  await page.goto(cluster.url("ensemble"));
  const findings = card(page, "Doctor's findings");
  await expect(findings).toContainText("one-host");
  await cluster.kill(cluster.server(2));
  await expect(findings).toContainText("Broken");
  cluster.start(cluster.server(2));
  await expect(findings.filter({ hasText: "one-host", hasNotText: "Broken" })).toBeVisible();
});

test("a node that its owner closes is no longer shown", async ({ page, cluster }) => {
  await cluster.create("/closing", "secret");
  await cluster.create("/closing-too/listed");
  await page.goto(cluster.url("tree", { path: "/closing-too" }));
  await treeItem(page, "closing").click();
  await expect(treeItem(page, "listed")).toBeVisible();
  await expect(page.getByText("Live", { exact: true })).toBeVisible();
  await expect(page.getByTestId("value")).toHaveText("secret");
  const acl = onlyFor({ user: "owner", password: "x" });
  for (const path of ["/closing", "/closing-too"])
    await cluster.api("PUT", "acl", { path }, { acl, version: -1 });
  await expect(treeItem(page, "listed")).toHaveCount(0);
  await expect(page.getByRole("main").getByText("An ACL does not allow this")).toBeVisible();
  await expect(page.getByTestId("value")).toHaveCount(0);
});

test("a link to two versions shows them after more writes, or says that it cannot", async ({
  page,
  cluster,
}) => {
  await cluster.create("/linked", "v0");
  await cluster.shell(["set", "/linked", "v1"]);
  await page.goto(cluster.url("history", { path: "/linked", tab: "versions" }));
  await expect(page).toHaveURL(/from=.*to=/);
  await expect(button(page, "Restore this version")).toBeDisabled();
  await cluster.shell([], Array.from({ length: 110 }, (_, at) => `set /linked v${at + 2}\n`).join(""));
  await expect(page.getByText("There are newer versions.")).toBeVisible();
  await expect(button(page, "Restore this version")).toBeEnabled();
  await page.reload();
  await expect(page.getByTestId("diff").locator(".added, .removed")).toHaveText(["-v0", "+v1"]);
  await page.getByRole("link", { name: "Older" }).click();
  await expect(page.getByLabel("From: Version 0", { exact: true })).toBeChecked();

  await page.goto(cluster.url("history", { path: "/linked", tab: "versions", to: "0x100000001" }));
  await expect(page.getByText("A version that this link names is not in the history")).toBeVisible();
  await expect(page.getByTestId("value")).toHaveCount(0);
});

test("a search can be repeated, stays in its subtree, and finds a pasted path", async ({ page, cluster }) => {
  await cluster.create("/seek/a/pin1");
  await page.goto(cluster.url("tree", { path: "/seek" }));
  const results = card(page, "Search results").getByRole("listitem");
  const text = page.getByRole("searchbox", { name: "Search" });
  await text.fill("pin");
  await page.getByLabel("Only below /seek").check();
  await button(page, "Search").click();
  await expect(results).toHaveText(["/seek/a/pin1"]);
  await cluster.create("/seek/b/pin2/below");
  await results.getByRole("link").click();
  await button(page, "Search").click();
  await expect(results).toHaveText(["/seek/a/pin1", "/seek/b/pin2"]);
  await cluster.create("/seek/b/pin3");
  await button(page, "Search").click();
  await expect(results).toHaveCount(3);
  for (const pasted of ["/seek/b/pin2/ ", "b/pin2"]) {
    await text.fill(pasted);
    await button(page, "Search").click();
    await expect(page).toHaveURL(new RegExp(`q=${pasted.trim()}`));
    await expect(results).toHaveText(["/seek/b/pin2"]);
  }
});

test("a difference far into a long line is shown", async ({ page, cluster }) => {
  const line = (end: string) => `${"x".repeat(50_000)}${end}`;
  await cluster.create("/long-line", line("old"));
  await cluster.api("PUT", "node", { path: "/long-line" }, { data: `# note\n${line("new")}`, version: -1 });
  await page.goto(cluster.url("history", { path: "/long-line", tab: "versions" }));
  await expect(page.getByTestId("diff").locator(".added, .removed")).toHaveText([/xold$/, /note$/, /xnew$/]);
});

test("a quiet subtree is followed whole beside a busy one", async ({ page, launch }) => {
  const cluster = await launch({ size: 1, settings: { forceSync: "no" } });
  await cluster.create("/quiet");
  await cluster.create("/loud");
  await page.goto(cluster.url("history", { path: "/quiet" }));
  await page.getByLabel("In the last").fill("5m");
  await button(page, "Filter").click();
  await expect(page).toHaveURL(/since=5m/);
  await expect(page.getByText("Live", { exact: true })).toBeVisible();
  const requests: string[] = [];
  page.on("request", (request) => requests.push(request.url()));
  const options = ["--workload", "set", "--connections", "2", "--depth", "200", "--size", "1"];
  const load = cluster.background("bench", "--root", "/loud/keys", "--duration", "60", ...options);
  for (let index = 0; index < 20; index++) {
    await cluster.shell(["create", `/quiet/n${index}`]);
    await expect(row(page, "/quiet/n")).toHaveCount(index + 1);
  }
  await cluster.stop(load, "SIGKILL");
  // After a gap the page would have read the past changes again.
  expect(requests.filter((url) => url.includes("last="))).toEqual([]);
});

test("roles: the history adds no refusals, the plan names open paths, and a user starts at home", async ({
  page,
  launch,
}) => {
  const cluster = await launch({ size: 1 });
  const app = { user: "app", password: "secret" };
  for (const path of ["/apps/own/key", "/apps/other", "/free"]) await cluster.create(path, "value");
  await cluster.run(["role", "grant", "app", "--path", "/apps/own", "--permissions", "r"]);
  await cluster.run(["user", "add", app.user, "--role", "app", "--password-stdin"], `${app.password}\n`);
  await cluster.api("POST", "access", {}, { action: "dry_run" });
  await page.goto(cluster.url("history"));
  await expect(row(page, "/apps/own/key")).toBeVisible();
  const polled = page.waitForResponse(/api\/revision/);
  await page.goto(cluster.url("history", { path: "/apps/own/key", tab: "versions" }));
  await polled;
  const { servers } = await cluster.api<{ servers: ServerRefusals[] }>("GET", "access/refusals");
  expect(servers.flatMap(({ refusals }) => refusals)).toEqual([]);

  await page.goto(cluster.url("access"));
  await button(page, "Enable").click();
  await expect(page.getByRole("dialog")).toContainText(/stay OPEN .* among them \/apps\/other, \/free\./);
  await confirm(page, "Enable");
  await cluster.run(["role", "grant", "nobody", "--path", "/", "--permissions", "none", "--yes"]);
  for (const path of ["/absent", "/free"])
    await cluster.run(["role", "grant", "app", "--path", path, "--permissions", "r"]);
  await button(page, "Sign out").click();
  await signIn(page, app);
  await page.getByRole("link", { name: "Tree", exact: true }).click();
  await expect(treeItem(page, "own")).toHaveAttribute("aria-selected", "true");
  await expect(treeItem(page, "key")).toBeVisible();
  await expect(treeItem(page, "free")).toBeVisible();
  await page.getByRole("searchbox", { name: "Search" }).fill("free");
  await button(page, "Search").click();
  await page.getByRole("link", { name: "Not searched: /free" }).click();
  await expect(card(page, "Search results").getByRole("listitem")).toHaveText([/^\/free/]);
});

test("a session is found by a path that it uses, and limited from its dialog", async ({ page, launch }) => {
  const cluster = await launch({ size: 1 });
  await cluster.create("/watched/key");
  const login = (user: string) => ["--auth", `digest:${user}:x`];
  cluster.background("watch", ...login("watcher"), "/watched/key");
  cluster.background("lock", ...login("holder"), "/held", "--", "sleep", "600");
  const sessions = card(page, "Sessions").locator("tbody tr");
  for (const [search, user] of Object.entries({ "/watched/": /watcher/, "/held": /holder/ })) {
    await page.goto(cluster.url("clients", { search }));
    await expect(sessions).toHaveText([user]);
  }
  await sessions.getByRole("link").click();
  await button(page.getByRole("dialog"), "Limit digest:holder").click();
  await page.getByRole("dialog").getByLabel("Watches").fill("9");
  await confirm(page, "Save");
  await expect(page.getByText("The limits are in effect.")).toBeVisible();
  expect(await cluster.run(["limit", "list"])).toBe("identity digest:holder: watches=9");

  await sessions.getByRole("link").click();
  await confirm(page, "Close");
  await page.goBack();
  await expect(page).not.toHaveURL(/session=/);
});

test("the tree shows the sizes of du on request", async ({ page, cluster }) => {
  await cluster.create("/sized/heavy/a", "x".repeat(2048));
  await cluster.create("/sized/light", "xy");
  await page.goto(cluster.url("tree", { path: "/sized" }));
  await button(page, "Show sizes").click();
  await expect(treeItem(page, "heavy")).toContainText("2 nodes · 2 KiB");
  await expect(treeItem(page, "light")).toContainText("1 node · 2 B");
  const rows = card(page, "Sizes").locator("tbody tr");
  await expect(rows).toHaveText(["/sized42 KiB", "/sized/heavy22 KiB", "/sized/light12 B"]);
});

test("a link of the super user does not make another password right", async ({ page, shared }) => {
  const login = `digest:${SUPER.user}:${SUPER.password}`;
  await page.goto(await shared.run(["console", "--admin", shared.server(1).admin, "--auth", login]));
  await expect(button(page, "Sign out")).toBeVisible();
  await button(page.getByRole("banner"), "Sign in").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("User", { exact: true }).fill("mistyped");
  await button(dialog, "Sign in").click();
  await expect(dialog.getByRole("alert")).toContainText("No user and no ACL");
});
