import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { onlyFor, SUPER } from "./support/cluster";
import { button, card, confirm, expect, row, signIn, test, treeItem } from "./support/fixtures";

const ALICE = { user: "alice", password: "pässword:密码" };
const ALICE_ONLY = onlyFor(ALICE);
const BOB = { user: "bob", password: "secret" };

test("a user without rights sees and changes nothing protected, and is told why", async ({
  page,
  launch,
}) => {
  const cluster = await launch({ signedOut: true });
  for (const login of [ALICE, BOB]) await cluster.addUser(login);
  await cluster.create("/public", "a treasure map", ["world:anyone:r"]);
  await cluster.create("/private", "treasure", ALICE_ONLY);
  await cluster.create("/private/treasure", "gold", ALICE_ONLY);
  await cluster.api("PUT", "acl", { path: "/" }, { acl: ["world:anyone:r"], version: -1 });
  const main = page.getByRole("main");

  await page.goto(cluster.url("tree", { path: "/private" }));
  await signIn(page, BOB);
  await expect(main.getByText("An ACL does not allow this")).toBeVisible();
  await expect(treeItem(page, "No permission.")).toBeVisible();

  await page.goto(cluster.url("tree", { q: "treasure", path: "/public" }));
  await expect(card(page, "Search results").getByRole("listitem")).toHaveText([/^\/public/]);
  // The other one holds the stored users.
  await expect(page.getByText("2 subtrees could not be read.")).toBeVisible();
  await button(page, "Edit").click();
  await button(page, "Save").click();
  await expect(page.getByRole("alert")).toContainText("No permission.");
  await confirm(page, "Cancel");

  await page.goto(cluster.url("tree", { path: "/" }));
  await expect(button(page, "Delete")).toBeDisabled();
  await button(page, "Export").click();
  await expect(page.getByRole("alert")).toContainText(/No permission|The export broke off/);

  await page.goto(cluster.url("history"));
  await expect(row(page, "/public")).toBeVisible();
  await expect(row(page, "/private")).toHaveCount(0);
  await expect(row(page, "/public")).not.toContainText("127.0.0.1");
  await expect(page.getByLabel("User or address")).toHaveCount(0);
  await expect(button(page, "Undelete this subtree")).toBeDisabled();
  await page.goto(cluster.url("clients"));
  await expect(main.getByText("This needs an administrator.")).toBeVisible();
  await expect(button(page, "Set a limit")).toBeDisabled();
  await page.goto(cluster.url("ensemble"));
  await expect(button(page, "Transfer the leader")).toBeDisabled();
  await expect(page.getByRole("figure")).toHaveCount(5);
  await expect(card(page, "Events")).toContainText("This needs an administrator.");
  await expect(card(page, "Doctor's findings")).toContainText("This needs an administrator.");
  await expect(card(page, "Settings")).toContainText("This needs an administrator.");

  await button(page, "Sign out").click();
  await signIn(page, ALICE);
  await page.goto(cluster.url("tree", { path: "/private/treasure" }));
  await page.reload();
  await expect(page.getByTestId("value")).toHaveText("gold");
  await button(page, "New child").click();
  await page.getByLabel("Name", { exact: true }).fill("child");
  await page.getByRole("dialog").getByLabel("Value").fill("silver");
  await confirm(page, "Create");
  expect((await cluster.node("/private/treasure/child")).acl).toEqual(ALICE_ONLY);

  // She may not undelete, so Undo creates the node again.
  await expect(page.getByTestId("value")).toHaveText("silver");
  await button(page, "Delete").click();
  await confirm(page, "Delete 1 node");
  await button(page, "Undo").click();
  await expect(button(page, "Undo")).toHaveCount(0);
  expect(await cluster.node("/private/treasure/child")).toMatchObject({ data: "silver", acl: ALICE_ONLY });

  // Her subtree stays usable, and live, below a root that she cannot list.
  await cluster.api("PUT", "acl", { path: "/" }, { acl: ["ip:10.0.0.1:r"], version: -1 });
  await page.reload();
  await expect(treeItem(page, "No permission.")).toBeVisible();
  await expect(page.getByText("Live", { exact: true })).toBeVisible();
  await cluster.create("/private/later", "", ALICE_ONLY);
  await expect(treeItem(page, "later")).toBeVisible();

  await button(page, "Sign out").click();
  await expect(treeItem(page, "later")).toHaveCount(0);
  await signIn(page, SUPER);
  await page.goto(cluster.url("clients"));
  await expect(card(page, "Sessions")).toBeVisible();
});

test("a read-only console with required authentication and no change feed says so", async ({
  page,
  launch,
}) => {
  const settings = {
    "oxkeeper.console": "read-only",
    "oxkeeper.changeFeed": "false",
    "enforce.auth.enabled": "true",
    "enforce.auth.schemes": "digest",
  };
  const cluster = await launch({ size: 1, settings, signedOut: true });
  await cluster.addUser(ALICE);
  await page.goto(cluster.url("tree"));
  await expect(page.getByText("Sign-in required.")).toBeVisible();
  await signIn(page, ALICE);
  await expect(page.getByRole("note")).toContainText("oxkeeper.console=read-write");
  for (const name of ["New child", "Import", "Edit", "Edit the ACL"])
    await expect(button(page, name)).toBeDisabled();

  await cluster.shell([], "addauth digest a:b\ncreate /polled\n");
  await expect(treeItem(page, "polled")).toBeVisible();
  await page.goto(cluster.url("history"));
  await expect(page.getByText("The change feed is disabled.")).toBeVisible();
  await page.goto(cluster.url("ensemble"));
  await expect(page.getByRole("heading", { name: "Healthy A standalone server" })).toBeVisible();
});

test("a client certificate is an identity without signing in", async ({ browser, launch }, info) => {
  const [key, cert, store] = ["key", "cert", "store"].map((name) => info.outputPath(`${name}.pem`)) as [
    string,
    string,
    string,
  ];
  const options =
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=carol -addext basicConstraints=CA:FALSE";
  execFileSync("openssl", [...options.split(" "), "-keyout", key, "-out", cert], { stdio: "pipe" });
  writeFileSync(store, Buffer.concat([readFileSync(key), readFileSync(cert)]));
  const settings = {
    "admin.portUnification": "true",
    "ssl.quorum.keyStore.location": store,
    "ssl.quorum.trustStore.location": cert,
    "ssl.trustStore.location": cert,
    "admin.needClientAuth": "true",
    "authProvider.x509": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
  };
  const cluster = await launch({ size: 1, settings, signedOut: true });
  await cluster.create("/carol", "hers", ["x509:CN=carol:r"]);

  const origin = `https://${cluster.server(1).admin}`;
  const page = await browser.newPage({
    ignoreHTTPSErrors: true,
    clientCertificates: [{ origin, certPath: cert, keyPath: key }],
  });
  try {
    await page.goto(`${origin}/console/#/tree?path=/carol`);
    await expect(page.getByRole("banner")).toContainText("x509:CN=carol");
    await expect(page.getByTestId("value")).toHaveText("hers");
  } finally {
    await page.close();
  }
});
