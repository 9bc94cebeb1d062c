import { button, card, expect, fact, row, test } from "./support/fixtures";

test("shows who holds and waits, who leads, and the registered instances", async ({ page, cluster }) => {
  // The view must stay live in a large subtree.
  await cluster.create("/recipes/data");
  await cluster.shell(
    ["multi"],
    Array.from({ length: 2100 }, (_, index) => `create /recipes/data/n${index}`).join("\n"),
  );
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

  others.push(cluster.background("lock", "/recipes/free", ...forever));
  await cluster.stop(first);
  await expect(card(page, "Elections").locator("tbody tr")).toHaveText([/^Leadssecond/]);

  const locks = card(page, "Locks").getByRole("heading", { level: 3 });
  const summary = card(page, "Summary");
  await expect(locks).toHaveText(["/recipes/free", "/recipes/lock"]);
  await expect(summary.locator("dl > div")).toHaveText([
    "Locks2",
    "Contended1",
    "Waiters1",
    "Elections1",
    "Services1",
    "Instances1",
  ]);
  await page.getByLabel("Sort by").selectOption("Most waiters or instances");
  await expect(locks).toHaveText(["/recipes/lock", "/recipes/free"]);
  await page.getByRole("searchbox").fill("FREE");
  await expect(locks).toHaveText(["/recipes/free"]);
  await expect(fact(summary, "Services")).toHaveText("0");

  const permanent = {
    name: "db",
    id: "one",
    address: "10.0.0.6",
    port: 5432,
    registrationTimeUTC: 1,
    serviceType: "PERMANENT",
  };
  await cluster.create("/recipes/services/db/one", JSON.stringify(permanent));
  await page.getByRole("searchbox").fill("10.0.0.");
  const services = card(page, "Services").getByRole("heading", { level: 3 });
  await expect(services).toHaveText([/web$/]);
  await button(page, "Find permanent instances").click();
  await expect(services).toHaveText([/db$/, /web$/]);
  await Promise.all(others.map((child) => cluster.stop(child)));
});
