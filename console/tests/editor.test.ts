import { button, confirm, expect, test } from "./support/fixtures";

test("the editor loads on demand, takes over the typing, and highlights JSON, YAML and XML", async ({
  page,
  cluster,
}) => {
  await cluster.create("/editor", "pool:\r\n  size: 8  ");
  const held: (() => Promise<void>)[] = [];
  await page.route("**/editor.js", (route) => void held.push(() => route.fallback()));
  await page.goto(cluster.url("tree", { path: "/editor" }));
  await expect(page.getByTestId("value")).toBeVisible();
  expect(held).toHaveLength(0);

  const dialog = page.getByRole("dialog");
  const keys = dialog.locator(".key");
  await button(page, "Edit").click();
  await page.keyboard.press("Control+End");
  await page.keyboard.type("\n  na");
  await expect.poll(() => held.length).toBe(1);
  await held[0]?.();
  await expect(keys.first()).toHaveText("pool");
  await page.keyboard.type("me: [a] \nend: 1");
  await expect(keys).toHaveText(["pool", "size", "name", "end"]);
  await expect(keys.first()).toHaveCSS("color", "rgb(29, 95, 191)");
  await page.keyboard.press("Tab");
  await expect(button(dialog, "Text")).toBeFocused();
  await confirm(page, "Save");
  expect((await cluster.node("/editor")).data).toBe("pool:\r\n  size: 8  \r\n  name: [a] \r\nend: 1");

  await button(page, "Edit").click();
  const replace = async (text: string) => {
    await dialog.getByLabel("Value").press("Control+a");
    await page.keyboard.type(text);
  };
  await replace('<pool size="8"/>');
  await expect(dialog.locator(".string")).toHaveText('"8"');
  await replace('{"size":8}');
  await expect(dialog.locator(".literal")).toHaveText("8");
  await dialog.getByLabel("Highlighting").selectOption("None");
  await expect(keys).toHaveCount(0);
  await button(dialog, "Hex").click();
  await dialog.getByLabel("Value").fill("68 69");
  await button(dialog, "Text").click();
  await expect(dialog.getByLabel("Value")).toHaveText("hi");
});

test("the text area stays if the editor fails to load", async ({ page, cluster }) => {
  await cluster.create("/plain", "{}");
  await page.route("**/editor.js", (route) =>
    route.fulfill({ contentType: "text/javascript", body: "throw new Error('damaged')" }),
  );
  await page.goto(cluster.url("tree", { path: "/plain" }));
  const failed = page.waitForEvent("console", (message) => message.text().includes("damaged"));
  await button(page, "Edit").click();
  await failed;
  await page.locator("textarea").fill("[]");
  await confirm(page, "Save");
  expect((await cluster.node("/plain")).data).toBe("[]");
});
