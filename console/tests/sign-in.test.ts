import type { Page } from "@playwright/test";
import { onlyFor, SUPER } from "./support/cluster";
import { button, card, confirm, expect, signIn, test } from "./support/fixtures";

const APP = { user: "app", password: "secret" };

function signInPage(page: Page) {
  return page.getByRole("main").getByText("Sign-in required.");
}

test("a link signs in once, and leaves no code in the address bar", async ({ page, shared }) => {
  const link = await shared.link();
  expect(link).toMatch(/\/console\/#sign-in=[\w-]{43}$/);
  await page.goto(link);
  await expect(card(page, "Doctor's findings")).toContainText("one-host");
  await expect(page).toHaveURL(shared.url());
  await page.reload();
  await expect(card(page, "Doctor's findings")).toContainText("one-host");
  await page.goBack();
  await expect(page).toHaveURL("about:blank");

  await page.goto(shared.url());
  await button(page, "Sign out").click();
  await expect(signInPage(page)).toBeVisible();
  await page.goto("about:blank");
  await page.goto(link);
  await expect(page.getByRole("note")).toHaveText(/This link was used.*Run oxkeeper console/);
  await expect(signInPage(page)).toBeVisible();
  await expect(page).toHaveURL(shared.url());

  await page.goto(await shared.link());
  await expect(card(page, "Doctor's findings")).toContainText("one-host");
  await expect(page.getByText("This link was used")).toHaveCount(0);
});

test("without a login only the sign-in page shows, and the browser asks for no password", async ({
  page,
  shared,
}) => {
  const challenges: Promise<string | null>[] = [];
  page.on("response", (response) => {
    if (response.status() === 401) challenges.push(response.headerValue("WWW-Authenticate"));
  });
  await page.goto(`http://${shared.server(1).admin}/console/#sign-in=made-up`);
  await expect(page.getByText("This link was used")).toBeVisible();
  await button(page.getByRole("banner"), "Sign in").click();
  await page.getByRole("dialog").getByLabel("User").fill("made");
  await page.getByLabel("Password").fill("up");
  await button(page.getByRole("dialog"), "Sign in").click();
  await expect(page.getByRole("alert")).toContainText("The name or the password is wrong.");
  await confirm(page, "Cancel");
  await page.reload();
  for (const view of ["ensemble", "tree", "history", "clients", "locks", "access"]) {
    await page.goto(shared.url(view));
    await expect(page.locator("nav [aria-current]")).toHaveAttribute("href", `#/${view}`);
    await expect(page.locator("main > :not(h1)")).toHaveText([/^Sign-in required.*Run oxkeeper console/]);
  }
  // These are the schemes for which a browser opens its own dialog.
  expect(challenges).not.toEqual([]);
  for (const challenge of challenges) expect(String(await challenge)).not.toMatch(/basic|digest|negotiate/i);
});

test("after a restart the page asks for a new link, and a password still works", async ({ page, launch }) => {
  const cluster = await launch({ size: 1 });
  await cluster.create("/app", "value");
  await page.goto(cluster.url("tree", { path: "/app" }));
  const value = page.getByTestId("value");
  await expect(value).toHaveText("value");
  await cluster.restart(cluster.server(1));
  await expect(signInPage(page)).toBeVisible();
  await expect(page.getByRole("note")).toHaveText(/session has ended.*new link/);
  await signIn(page, SUPER);
  await expect(value).toHaveText("value");

  // The password is also sent beside a session that has ended.
  await button(page, "Sign out").click();
  await page.goto(await cluster.link());
  await expect(value).toHaveText("value");
  await signIn(page, SUPER);
  await cluster.restart(cluster.server(1));
  await cluster.shell(["set", "/app", "later"]);
  await expect(value).toHaveText("later");
});

test("an edit outlasts the end of the session, and is saved with a new link", async ({ page, launch }) => {
  const cluster = await launch({ size: 1 });
  await cluster.create("/app", "stored");
  await page.goto(cluster.url("tree", { path: "/app" }));
  const dialog = page.getByRole("dialog");
  await button(page, "Edit").click();
  // The editor is loaded on demand, which the restart must not interrupt.
  await expect(dialog.locator(".cm-editor")).toBeVisible();
  await dialog.getByLabel("Value").fill("typed");
  await cluster.restart(cluster.server(1));
  const ended = page.getByText("Your session has ended. Run oxkeeper console for a new link.");
  await expect(page.getByRole("banner").getByText("Sign out")).toHaveCount(0);
  await expect(ended).toBeAttached();
  await button(dialog, "Save").click();
  await expect(dialog.getByRole("alert")).toContainText("Run oxkeeper console");

  await page.goto(await cluster.link());
  await expect(ended).toHaveCount(0);
  await confirm(page, "Save");
  await expect(page.getByTestId("value")).toHaveText("typed");
});

test("a password adds its rights in ACLs to the session of a link", async ({ page, cluster }) => {
  await cluster.create("/added", "of the application", onlyFor(APP));
  await page.goto(cluster.url("tree", { path: "/added" }));
  await expect(page.getByRole("main").getByText("An ACL does not allow this")).toBeVisible();
  await signIn(page, APP);
  await expect(page.getByTestId("value")).toHaveText("of the application");
  await page.goto(cluster.url("clients"));
  await expect(card(page, "Sessions")).toBeVisible();
  await button(page, "Sign out").click();
  await expect(signInPage(page)).toBeVisible();
});

test("openData shows nodes without a login, but no past values and no clients", async ({ page, launch }) => {
  const cluster = await launch({ size: 1, settings: { "oxkeeper.admin.openData": "true" }, signedOut: true });
  await cluster.create("/app", "value");
  await page.goto(cluster.url("tree", { path: "/app" }));
  await expect(page.getByTestId("value")).toHaveText("value");
  await page.getByRole("link", { name: "Versions", exact: true }).click();
  await expect(card(page, "Versions")).toContainText("This needs an administrator.");
  await page.goto(cluster.url("clients"));
  await expect(page.getByRole("main").getByText("This needs an administrator.")).toBeVisible();
});
