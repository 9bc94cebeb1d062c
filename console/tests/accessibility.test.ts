import { AxeBuilder } from "@axe-core/playwright";
import type { Page } from "@playwright/test";
import { card, expect, test } from "./support/fixtures";
import { populate, visitDialogs, visitViews } from "./support/tour";

/** A theme changes only colours, so the second one needs only these rules. */
const COLOUR_RULES = ["color-contrast", "link-in-text-block"];

async function violations(page: Page, theme: "light" | "dark"): Promise<string[]> {
  // The theme's button cannot be reached while a dialog is open.
  await page.evaluate((value) => document.documentElement.setAttribute("data-theme", value), theme);
  // Injecting axe-core takes longer than most checks, so a page that has it gets an empty script.
  const axeSource = (await page.evaluate(() => "axe" in window)) ? ";" : undefined;
  // The legacy mode opens no second page, which only frames need.
  const axe = new AxeBuilder({ page, axeSource })
    .setLegacyMode()
    .options({ resultTypes: ["violations"], preload: false });
  if (await page.locator("dialog").count()) axe.include("dialog");
  if (theme === "dark") axe.withRules(COLOUR_RULES);
  const results = await axe.analyze();
  return results.violations.flatMap(({ id, nodes }) =>
    nodes.map(({ target, failureSummary }) => `${theme}, ${id}, ${target}: ${failureSummary}`),
  );
}

test("axe-core finds no violation in any view or dialog, light or dark", async ({ page, launch }) => {
  test.slow();
  const cluster = await launch();
  await populate(cluster);
  const found: string[] = [];
  const check = async (name: string) => {
    await expect(page.locator(".spinner")).toHaveCount(0);
    for (const theme of ["light", "dark"] as const)
      for (const violation of await violations(page, theme)) found.push(`${name}, ${violation}`);
  };
  await visitViews(page, cluster, check);
  await visitDialogs(page, cluster, check);

  for (const id of [2, 3]) await cluster.kill(cluster.server(id));
  await expect(card(page, "Why there is no quorum")).toBeVisible();
  await check("no quorum");
  await cluster.kill(cluster.server(1));
  await expect(page.locator("main > .outdated")).toBeVisible();
  await check("outdated");
  cluster.start(cluster.server(1));
  await expect(page.getByText("Sign-in required.")).toBeVisible();
  await check("signed out");
  expect(found).toEqual([]);
});
