import { fileURLToPath } from "node:url";
import type { Page } from "@playwright/test";
import type { Cluster } from "./support/cluster";
import { button, confirm, expect, signIn, test } from "./support/fixtures";

const README_PICTURE = fileURLToPath(new URL("../../docs/images/console.png", import.meta.url));
const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 375, height: 760 };
const CONFIG = "/app/billing/config";

const VIEWS: [string, string, Record<string, string>][] = [
  ["ensemble", "ensemble", {}],
  ["tree", "tree", { path: CONFIG }],
  ["search", "tree", { path: CONFIG, q: "billing" }],
  ["history", "history", { path: "/app" }],
  ["versions", "history", { path: CONFIG, tab: "versions" }],
  ["clients", "clients", {}],
  ["locks", "locks", {}],
  ["access", "access", { user: "billing", path: CONFIG }],
];

async function shoot(page: Page, name: string): Promise<void> {
  await expect(page.locator(".spinner")).toHaveCount(0);
  await page.waitForTimeout(500);
  const fullPage = (await page.getByRole("dialog").count()) === 0;
  await page.screenshot({ path: `test-results/screenshots/${name}.png`, fullPage });
}

async function populate(cluster: Cluster): Promise<void> {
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
    const load = [
      "--workload",
      `mixed:${100 - 15 * id}`,
      "--connections",
      String(id),
      "--depth",
      "1",
      "--keys",
      "20",
    ];
    cluster.background("bench", "--servers", client, "--root", `/queue/q${id}`, "--duration", "600", ...load);
  }
}

test("every view and state", async ({ page, launch }) => {
  const cluster = await launch();
  await cluster.create("/queue");
  await page.goto(cluster.url("locks"));
  await shoot(page, "state-empty");
  await populate(cluster);

  // The charts need a minute to fill.
  await page.goto(cluster.url("ensemble"));
  await page.waitForTimeout(62_000);
  const charts = await page.locator(".charts").boundingBox();
  await page.screenshot({
    path: README_PICTURE,
    fullPage: true,
    clip: { x: 0, y: 0, width: DESKTOP.width, height: (charts?.y ?? 0) + (charts?.height ?? 0) + 10 },
  });

  const shootViews = async (variant: string) => {
    for (const [name, view, parameters] of VIEWS) {
      await page.goto(cluster.url(view, parameters));
      await shoot(page, `${name}-${variant}`);
    }
  };
  await shootViews("light");
  await page.setViewportSize(PHONE);
  await shootViews("phone");
  await page.setViewportSize(DESKTOP);
  await button(page, "Dark theme").click();
  await button(page, "中文").click();
  await shootViews("dark-chinese");
  await button(page, "English").click();
  await button(page, "Light theme").click();

  const dialogs: [string, string, string][] = [
    ["tree", CONFIG, "New child"],
    ["tree", "/app", "Delete"],
    ["tree", "/app", "Import"],
    ["history", "/app/old", "Undelete this subtree"],
    ["clients", "", "Set a limit"],
    ["access", "", "Add a user"],
    ["access", "", "Add a role"],
    ["ensemble", "", "Transfer the leader"],
  ];
  for (const [view, path, name] of dialogs) {
    await page.goto(cluster.url(view, { path }));
    await button(page, name).click();
    await shoot(page, `dialog-${name.toLowerCase().replaceAll(" ", "-")}`);
    await confirm(page, "Cancel");
  }
  await page.goto(cluster.url("tree", { path: CONFIG }));
  await button(page, "Edit").click();
  await cluster.shell(["set", CONFIG, '{"database":{"host":"db.internal","port":5432,"pool":64}}']);
  await button(page, "Save").click();
  await shoot(page, "dialog-conflict");
  await confirm(page, "Cancel");

  for (const name of ["<img src=x onerror=alert(1)>", "gpj.\u202eexe", "long".repeat(200)])
    await cluster.create(`/odd/${name}`);
  await cluster.create("/odd/binary", {
    base64: Buffer.from(Array.from({ length: 200 }, (_, byte) => byte)).toString("base64"),
  });
  await page.goto(cluster.url("tree", { path: "/odd/binary" }));
  await shoot(page, "state-odd-names");

  await page.goto(cluster.url("tree", { path: "/secrets" }));
  await signIn(page, { user: "guest", password: "guest" });
  await shoot(page, "state-no-permission");
  await page.goto(cluster.url("ensemble"));
  const states = {
    degraded: "Degraded",
    "no-quorum": "No leader",
    unreachable: "The server does not answer.",
  };
  for (const [index, [name, text]] of Object.entries(states).entries()) {
    await cluster.kill(cluster.server(3 - index));
    await expect(page.getByText(text).first()).toBeVisible();
    await page.waitForTimeout(3000);
    await shoot(page, `state-${name}`);
  }

  const mixed = await launch({ size: 5 });
  await mixed.kill(mixed.server(2));
  mixed.startJava(mixed.server(2));
  await page.goto(mixed.url("ensemble"));
  await expect(page.getByText("5 of 5")).toBeVisible({ timeout: 120_000 });
  await shoot(page, "state-java-member");

  const standalone = await launch({ size: 1, settings: { "oxkeeper.console": "read-only" } });
  for (const view of ["ensemble", "tree"]) {
    await page.goto(standalone.url(view));
    await shoot(page, `state-read-only-${view}`);
  }
});
