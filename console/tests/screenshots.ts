import { fileURLToPath } from "node:url";
import type { Page } from "@playwright/test";
import type { Cluster } from "./support/cluster";
import { button, expect, signIn, test } from "./support/fixtures";
import { populate, visitDialogs, visitViews } from "./support/tour";

const README_PICTURE = fileURLToPath(new URL("../../docs/images/console.png", import.meta.url));
const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 375, height: 760 };

async function shoot(page: Page, name: string): Promise<void> {
  await expect(page.locator(".spinner")).toHaveCount(0);
  await page.waitForTimeout(500);
  const fullPage = (await page.getByRole("dialog").count()) === 0;
  await page.screenshot({ path: `test-results/screenshots/${name}.png`, fullPage });
}

function startLoad(cluster: Cluster): void {
  for (const { id, client } of cluster.servers) {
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
  startLoad(cluster);

  // The charts need a minute of figures, and an event.
  await page.waitForTimeout(40_000);
  await cluster.api("POST", "transfer-leader");
  await page.waitForTimeout(22_000);
  await page.goto(cluster.url("ensemble"));
  await expect(page.locator(".marks span").first()).toBeVisible();
  const charts = await page.locator(".charts").boundingBox();
  await page.screenshot({
    path: README_PICTURE,
    fullPage: true,
    clip: { x: 0, y: 0, width: DESKTOP.width, height: (charts?.y ?? 0) + (charts?.height ?? 0) + 10 },
  });

  const shootViews = (variant: string) =>
    visitViews(page, cluster, (name) => shoot(page, `${name}-${variant}`));
  await shootViews("light");
  await page.setViewportSize(PHONE);
  await shootViews("phone");
  await page.setViewportSize(DESKTOP);
  await button(page, "Dark theme").click();
  await button(page, "中文").click();
  await shootViews("dark-chinese");
  await button(page, "English").click();
  await button(page, "Light theme").click();

  await visitDialogs(page, cluster, (name) => shoot(page, name));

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
