import { button, card, confirm, expect, fact, row, signIn, test } from "./support/fixtures";

const ALICE = { user: "alice", password: "pässword:密码" };
const ROLE = "<img>\u202eapp";

test("a role and a user are added, and access control is enabled after its plan", async ({
  page,
  launch,
}) => {
  const cluster = await launch({ size: 1 });
  await cluster.create("/app/db");
  const dialog = page.getByRole("dialog");
  await page.goto(cluster.url("access", { user: ALICE.user, path: "/app/db" }));

  await button(page, "Add a role").press("Enter");
  await dialog.getByLabel("Name").fill(ROLE);
  await dialog.getByLabel("Path").fill("/app");
  for (const name of ["read", "observe", "operate", "backup", "restore"])
    await dialog.getByRole("checkbox", { name: new RegExp(`^${name}`) }).press("Space");
  await confirm(page, "Add");
  await expect(row(card(page, "Roles"), "/app")).toContainText("<img>U+202Eapp");

  await button(page, "Add a user").press("Enter");
  await dialog.getByLabel("Name").fill(ALICE.user);
  await dialog.getByRole("checkbox").press("Space");
  await dialog.getByLabel("Password", { exact: true }).fill(ALICE.password);
  await expect(button(dialog, "Add")).toBeDisabled();
  await dialog.getByLabel("Repeat the password").fill(ALICE.password);
  await confirm(page, "Add");
  // With all capabilities, she may also set any ACL.
  await expect(fact(card(page, "Explain"), "Permissions")).toHaveText("readadmin");
  expect(await page.evaluate(() => Object.keys(sessionStorage))).toEqual(["oxkeeper.session"]);

  await button(page, "Enable").click();
  await expect(dialog).toContainText("protects /app");
  expect(await cluster.api("GET", "access")).toMatchObject({ mode: "disabled" });
  await confirm(page, "Enable");
  await expect(fact(card(page, "Access control"), "Protected paths")).toContainText("/app");
  await button(page, "Sign out").click();
  await expect(page.getByText("Sign-in required.")).toBeVisible();

  await expect(cluster.shell(["get", "/app/db"])).rejects.toThrow();
  await signIn(page, ALICE);
  await expect(row(card(page, "Refused"), "/app").filter({ hasText: "anonymous" })).toContainText("read");

  await button(card(page, "Roles"), "Revoke").click();
  await dialog.getByLabel("Remove the path from the role").check();
  await button(dialog, "Revoke").click();
  await expect(dialog).toContainText("OPENS");
  await confirm(page, "Confirm");
  await expect(fact(card(page, "Access control"), "Protected paths")).toHaveText("none");
});
