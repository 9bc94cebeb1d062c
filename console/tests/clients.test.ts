import { button, card, confirm, expect, fact, row, signInByLink, test } from "./support/fixtures";

test("shows a session of another server with its identity, ephemerals and watches", async ({
  page,
  cluster,
}) => {
  const lock = ["lock", "--servers", cluster.server(3).client, "/owned"];
  const holder = cluster.background(...lock, "--", "sleep", "600");
  await expect.poll(() => cluster.run(["lock", "--status", "/owned"]).catch(String)).toContain("holder");
  const waiter = cluster.background(...lock, "--auth", "digest:billing:secret", "--", "true");

  await page.goto(cluster.url("clients", { sort: "ephemerals" }));
  const session = row(card(page, "Sessions"), "digest:billing");
  const cell = (title: string) => session.locator(`[data-title="${title}"]`);
  await expect(cell("Address")).toHaveText(/^127\.0\.0\.1:\d+$/);
  await expect(cell("Server")).toHaveText("3");
  await expect(cell("Ephemerals")).toHaveText("1");
  await expect(cell("Watches")).toHaveText(/^[1-9]/);
  await page.getByRole("searchbox").fill("nobody");
  await expect(card(page, "Sessions")).toContainText("Nothing matches");
  await page.getByRole("searchbox").fill("billing");
  await expect(card(page, "Sessions").locator("tbody tr")).toHaveText([/digest:billing/]);
  await session.getByRole("link").click();
  await expect(fact(page.getByRole("dialog"), "Identity")).toHaveText("digest:billing");
  await page.getByRole("dialog").getByRole("link", { name: "/owned/" }).click();
  await expect(fact(card(page, "Stat"), "Ephemeral owner")).toHaveText(/^0x/);
  await cluster.stop(waiter);
  await cluster.stop(holder);
});

test("closes a session, which frees its lock", async ({ page, cluster }) => {
  const holder = cluster.background("lock", "--auth", "digest:stuck:secret", "/stuck", "--", "sleep", "600");
  const status = () => cluster.run(["lock", "--status", "/stuck"]).catch(String);
  await expect.poll(status).toContain("holder");
  await page.goto(cluster.url("clients", { sort: "ephemerals" }));
  await row(card(page, "Sessions"), "digest:stuck").getByRole("link").click();
  await button(page.getByRole("dialog"), "Close the session").click();
  await confirm(page, "Close it");
  expect(await status()).not.toContain("holder");
  await cluster.stop(holder);
});

test("finds the busiest path, and sets, changes and removes its limit", async ({ page, cluster }) => {
  await cluster.create("/busy");
  await cluster.run(["limit", "set", "--path", "/busy", "--reads", "50"]);
  const options = [
    "--workload",
    "get",
    "--connections",
    "1",
    "--depth",
    "1",
    "--keys",
    "1",
    "--duration",
    "170",
  ];
  const load = cluster.background(
    "bench",
    "--servers",
    cluster.server(2).client,
    "--root",
    "/busy/keys",
    ...options,
  );

  await page.goto(cluster.url("clients"));
  const busiest = card(page, "Busiest")
    .getByRole("row")
    .filter({ has: page.getByRole("link", { name: "/busy", exact: true }) });
  await expect(busiest.locator('[data-title="Reads/s"]')).toHaveText(/^[1-9]/);
  await button(busiest, "Limit").click();
  const dialog = page.getByRole("dialog");
  await expect(dialog.getByLabel("Reads/s")).toHaveValue("50");
  await dialog.getByLabel("Writes/s").fill("200");
  await confirm(page, "Save");
  expect(await cluster.run(["limit", "list"])).toBe("path /busy: reads=50/s writes=200/s");
  await button(page, "Addresses").click();
  await expect(row(card(page, "Busiest"), "127.0.0.1")).toBeVisible();
  await cluster.stop(load, "SIGKILL");

  await button(page, "Set a limit").click();
  await dialog.getByLabel("Applies to").selectOption("address");
  await dialog.getByRole("textbox", { name: "Address" }).fill("no address");
  await dialog.getByLabel("Connections").fill("5");
  await button(dialog, "Save").click();
  await expect(dialog.getByRole("alert")).toContainText("The input is not valid.");
  await dialog.getByRole("textbox", { name: "Address" }).fill("10.1.0.0/16");
  await confirm(page, "Save");
  await expect(row(card(page, "Limits"), "10.1.0.0/16")).toBeVisible();

  await button(row(card(page, "Limits"), "/busy"), "Remove").click();
  await confirm(page, "Remove");
  expect(await cluster.run(["limit", "list"])).toBe("address 10.1.0.0/16: connections=5");
});

test("sets the threshold, and shows a slow request with its path, client and stages", async ({
  page,
  launch,
}) => {
  const cluster = await launch();
  await cluster.create("/slow");
  await cluster.run(["limit", "set", "--path", "/slow", "--writes", "2"]);
  await signInByLink(page, await cluster.link(cluster.server(2)));
  await page.goto(cluster.url("clients", { rows: "200" }, cluster.server(2)));
  const slowest = card(page, "Slowest requests");
  await button(slowest, "Change the threshold").click();
  await page.getByLabel("Threshold in ms").fill("20");
  await confirm(page, "Save");
  await expect(slowest).toContainText("threshold 20 ms");

  const delayed = row(slowest, /setData \/slow.*digest:carol 127\.0\.0\.1:\d+.*limit \d/).first();
  // On a busy machine the writes may come too slowly to reach the limit.
  await expect(async () => {
    await cluster.shell([], `addauth digest carol:x\n${"set /slow x\n".repeat(5)}`);
    await page.reload();
    await expect(delayed.locator('[data-title="Server"]')).toHaveText("1", { timeout: 10_000 });
  }).toPass();
});
