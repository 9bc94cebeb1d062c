import { card, expect, row, test } from "./support/fixtures";

test("shows who holds and waits, who leads, and the registered instances", async ({ page, cluster }) => {
  await cluster.create("/recipes");
  await page.goto(cluster.url("locks", { path: "/recipes" }));
  await expect(page.getByText("No held lock was found")).toBeVisible();

  const forever = ["--", "sleep", "600"];
  const first = cluster.background("elect", "--id", "first", "/recipes/vote", ...forever);
  await expect.poll(() => cluster.shell(["ls", "/recipes/vote"]).catch(String)).toContain("latch");
  const others = [
    cluster.background("elect", "--id", "second", "/recipes/vote", ...forever),
    cluster.background("lock", "/recipes/lock", ...forever),
    cluster.background("lock", "/recipes/lock", ...forever),
    cluster.background("register", "--base-path", "/recipes/services", "--address", "10.0.0.5:8080", "web"),
  ];
  await expect(card(page, "Locks").locator("tbody tr")).toHaveText([/^Holds/, /^Waits \(1\)/]);
  await expect(card(page, "Elections").locator("tbody tr")).toHaveText([/^Leadsfirst/, /^Waits \(1\)second/]);
  await expect(
    row(page.getByRole("table", { name: "/recipes/services/web" }), "10.0.0.5:8080"),
  ).toBeVisible();

  await cluster.stop(first);
  await expect(card(page, "Elections").locator("tbody tr")).toHaveText([/^Leadssecond/]);
  await Promise.all(others.map((child) => cluster.stop(child)));
});
