import { appendFileSync } from "node:fs";
import { join } from "node:path";
import type { Server } from "./support/cluster";
import { button, card, expect, expectNoOverflow, row, test } from "./support/fixtures";

const MARKUP = "<img/src=x/onerror=alert(1)>";

function configure(server: Server, ...lines: string[]): void {
  appendFileSync(join(server.dir, "zoo.cfg"), `${lines.join("\n")}\n`);
}

test("compares the settings of the members", async ({ page, launch }) => {
  const cluster = await launch();
  const settings = card(page, "Settings");
  const differences = settings.getByRole("table", { name: "Settings that differ" });
  const pending = settings.getByRole("table", { name: "Changes in zoo.cfg that are not applied" });
  await page.goto(cluster.url("ensemble"));
  await expect(settings).toContainText("No setting differs");

  configure(cluster.server(2), "syncLimit=16", "maxClientCnxns=77", `ensembleAuthName=${MARKUP}`);
  await button(settings, "Compare again").click();
  await expect(row(pending, "syncLimit").getByRole("cell")).toHaveText([
    "syncLimit",
    "Server 2",
    "15",
    "16",
    "Restart",
  ]);
  await expect(row(pending, "maxClientCnxns")).toContainText("Reload");
  await expect(differences).toHaveCount(0);

  await cluster.restart(cluster.server(2));
  await page.reload();
  await expect(row(differences, "syncLimit").getByRole("cell")).toHaveText([
    "syncLimit",
    "15",
    "16",
    "15",
    "can separate members",
  ]);
  const name = row(differences, "ensembleAuthName");
  await expect(name.locator('[data-title="Server 1"]')).toHaveText("not set");
  await expect(name.locator('[data-title="Server 2"]')).toHaveText(MARKUP);
  await expect(pending).toHaveCount(0);
  await page.setViewportSize({ width: 375, height: 700 });
  await expectNoOverflow(page);

  configure(cluster.server(1), "tickTime=soon");
  await cluster.kill(cluster.server(3));
  await page.reload();
  await expect(settings).toContainText(/The zoo.cfg of server 1 has an error.*soon/);
  await expect(settings).toContainText(/Not compared:.*server 3/);
});

test.describe("in Chinese", () => {
  test.use({ locale: "zh-CN" });

  test("shows the pending changes of a standalone server", async ({ page, launch }) => {
    const cluster = await launch({ size: 1 });
    const settings = card(page, "配置");
    await page.goto(cluster.url("ensemble"));
    await expect(settings).toContainText("没有待生效的修改");
    configure(cluster.server(1), "maxClientCnxns=77");
    await button(settings, "重新比较").click();
    await expect(row(settings, "maxClientCnxns")).toContainText(/77.*重新加载/);
  });
});
