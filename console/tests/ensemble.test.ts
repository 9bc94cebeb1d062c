import type { Page } from "@playwright/test";
import type { Figures } from "../src/api/types";
import { SUPER } from "./support/cluster";
import { answerQuestion, button, card, confirm, expect, row, signIn, test } from "./support/fixtures";

function member(page: Page, id: number) {
  return row(page.getByRole("table", { name: "Servers" }), `Server ${id}`);
}

function legend(page: Page, measure: string, id: number) {
  return page
    .getByRole("figure", { name: measure })
    .getByRole("listitem")
    .nth(id - 1);
}

test("shows roles, charts and findings, and transfers the leader", async ({ page, launch }) => {
  const cluster = await launch();
  const leader = await cluster.leader();
  await page.goto(`http://${cluster.server(1).admin}/`);
  await expect(page.getByRole("heading", { name: "Healthy 3 of 3 servers serving" })).toBeVisible();
  await expect(page.getByRole("banner")).toContainText("127.0.0.1");
  await expect(page.getByText("1 more server may fail")).toBeVisible();
  await expect(page.getByRole("img", { name: `Server ${leader.id}: Leader` })).toBeVisible();
  await expect(member(page, 2).locator('[data-title="Lag"]')).toHaveText("0");
  await expect(card(page, "Doctor's findings")).toContainText("one-host");

  for (const measure of [
    "Requests per second",
    "Average latency",
    "Average sync time",
    "Sessions",
    "Memory",
  ]) {
    await expect(async () => {
      await cluster.api("PUT", "node", { path: "/" }, { data: measure, version: -1 });
      expect(await legend(page, measure, 1).textContent()).toMatch(/#1 \d/);
    }).toPass({ timeout: 30_000, intervals: [200] });
  }

  const successor = leader.id === 2 ? 3 : 2;
  await button(page, "Transfer the leader").click();
  await page.getByLabel("New leader").selectOption(String(successor));
  // A leader gives the transfer up if its successor stalls for a second, as it can on a busy machine.
  const dialog = page.getByRole("dialog");
  await expect(async () => {
    if (await dialog.isVisible()) await button(dialog, "Transfer").click({ timeout: 2000 });
    await expect(dialog).toHaveCount(0, { timeout: 5000 });
  }).toPass({ timeout: 60_000 });
  await expect(member(page, successor)).toContainText("Leader");
  const [host = "", port = ""] = cluster.server(successor).client.split(":");
  expect(await cluster.run(["4lw", host, port, "srvr"])).toContain("Mode: leader");

  // A new page has the figures and the events from before it was opened.
  const figures = () => cluster.api<Figures>("GET", "figures", { window: "300" });
  await expect.poll(async () => (await figures()).servers[1]?.points.length).toBeGreaterThan(2);
  const opened = Date.now();
  await page.reload();
  await expect(row(card(page, "Events"), "Administration").first()).toContainText(/leader/i);
  const chart = page.getByRole("figure", { name: "Memory" });
  await expect(chart.locator(".marks span").last()).toHaveAttribute("title", /#\d/);
  await chart.scrollIntoViewIfNeeded();
  const plot = await chart.locator(".marks").boundingBox();
  if (!plot) throw new Error("the chart is not shown");
  let x = plot.width;
  await expect(async () => {
    x = x > 10 ? x - 10 : plot.width;
    await page.mouse.move(plot.x + x, plot.y + plot.height / 2);
    const [, time = ""] = /(\d{4}-\S+ [\d:]{8}).*#2 \d/.exec((await chart.textContent()) ?? "") ?? [];
    expect(Date.parse(time)).toBeLessThan(opened - 3000);
  }).toPass({ timeout: 30_000, intervals: [10] });
  const day = page.waitForResponse(
    (response) => response.url().endsWith("figures?window=86400") && response.ok(),
  );
  await button(page, "24 hours").click();
  await day;
  await expect(legend(page, "Memory", 2)).toContainText("iB");
});

test("carries on through a killed leader, a lost quorum and the death of its own server", async ({
  page,
  launch,
}) => {
  const cluster = await launch({ signedOut: true });
  await cluster.create("/app", "one");
  const leader = await cluster.leader();
  const [own, other] = cluster.servers.filter((server) => server !== leader);
  if (!own || !other) throw new Error("there are no two followers");
  const view = (name: string) => page.getByRole("navigation", { name: "Views" }).getByRole("link", { name });

  // The leader dies while a value is being edited.
  await page.goto(cluster.url("tree", { path: "/app" }, own));
  // Unlike a link's session, a password outlasts a restart.
  await signIn(page, SUPER);
  await button(page, "Edit").click();
  await page.getByRole("dialog").getByLabel("Value").fill("two");
  await cluster.kill(leader);
  await expect(() =>
    cluster.api("POST", "node", { path: "/elsewhere/n" }, { mode: "sequential", parents: true }),
  ).toPass({ timeout: 30_000 });
  await expect(page.locator('[aria-label="elsewhere"]')).toBeAttached();
  await confirm(page, "Save");
  await expect(page.getByTestId("value")).toHaveText("two");

  await view("Ensemble").click();
  await expect(page.getByRole("heading", { name: "Degraded 2 of 3 servers serving" })).toBeVisible();
  await expect(member(page, leader.id)).toContainText("Unreachable");
  await expect(page.getByText("No more servers may fail")).toBeVisible();
  await expect(row(card(page, "Events"), "Election").first()).toBeVisible();

  await cluster.kill(other);
  await expect(page.getByRole("alert")).toContainText("No quorum.");
  await expect(page.getByRole("heading", { name: "No leader" })).toBeVisible();
  const cause = page.getByRole("region").first();
  await expect(cause).toContainText("1 of 3 voters can be reached. A quorum needs 2.");
  await expect(cause).toContainText(`Server ${other.id} cannot be reached.`);
  await view("History").click();
  await expect(card(page, "Changes")).toContainText("No quorum.");

  await cluster.kill(own);
  await expect(page.getByRole("alert")).toContainText("The server does not answer.");
  cluster.start(own);
  cluster.start(other);
  await expect(row(page, "value set")).toContainText("/app");
  await expect(page.getByRole("alert")).toHaveCount(0);
});

test("marks what is unknown of a Java member", async ({ page, launch }) => {
  const cluster = await launch();
  await cluster.kill(cluster.server(3));
  cluster.startJava(cluster.server(3));
  await page.goto(cluster.url("ensemble"));
  await expect(member(page, 3)).toContainText(/Java.*Follower/, { timeout: 120_000 });
  await expect(member(page, 3).locator('[data-title="Memory"]')).toHaveText("unknown");
  await expect(legend(page, "Average sync time", 3)).toContainText("unknown");
  await expect(legend(page, "Requests per second", 3)).toHaveText(/#3 \d/);
  await expect(member(page, 2).locator('[data-title="Memory"]')).toHaveText(/iB$/);
  await page.goto(cluster.url("clients"));
  await expect(page.getByText("The clients of server 3 are unknown")).toBeVisible();
});

test("asks before it saves under a Java leader", async ({ page, launch }) => {
  const cluster = await launch();
  await cluster.create("/asked", "old");
  await cluster.kill(cluster.server(3));
  cluster.startJava(cluster.server(3));
  await page.goto(cluster.url("ensemble"));
  await expect(member(page, 3)).toContainText(/Java.*Follower/, { timeout: 120_000 });
  // Of two servers with the same history, the higher id wins.
  await expect(async () => {
    const leader = await cluster.leader();
    if (leader.id === 3) return;
    await cluster.restart(leader);
    throw new Error(`server ${leader.id} has led`);
  }).toPass({ timeout: 120_000 });
  await page.goto(cluster.url("tree", { path: "/asked" }));
  await button(page, "Edit").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Value").fill("new");
  const save = () => button(dialog, "Save").click();
  expect(await answerQuestion(page, "dismiss", save)).toContain("checks only versions");
  await expect(dialog).toContainText("Nothing was changed.");
  expect((await cluster.node("/asked")).data).toBe("old");
  await answerQuestion(page, "accept", save);
  await expect(dialog).toBeHidden();
  expect((await cluster.node("/asked")).data).toBe("new");
});
