import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import type { Data } from "../src/api/types";
import {
  button,
  card,
  confirm,
  expect,
  expectNoOverflow,
  fact,
  row,
  test,
  treeItem,
} from "./support/fixtures";

const MARKUP = "<img src=x onerror=alert(1)>";

test("names are text in every view, and survive the URL", async ({ page, cluster }) => {
  const names = [
    MARKUP,
    "100% a+b&c=d?e#f",
    "%2F..%00",
    `"'\`\${x}\\`,
    " two  spaces ",
    "__proto__",
    "节点 שלום",
  ];
  for (const [index, name] of names.entries()) await cluster.create(`/names/${name}`, `value ${index}`);
  await cluster.create("/names/gpj.\u202eexe", `<script>alert(1)</script>\u001b[31m\u200b`);
  await cluster.create(`/names/${"long".repeat(500)}`, "long");

  await page.goto(cluster.url("tree", { path: "/names" }));
  for (const [index, name] of names.entries()) {
    await treeItem(page, name).click();
    await expect(page.getByTestId("value")).toHaveText(`value ${index}`);
    expect(new URLSearchParams(page.url().split("#/tree?")[1]).get("path")).toBe(`/names/${name}`);
  }
  await treeItem(page, "gpj.<U+202E>exe").click();
  await expect(page.getByTestId("value")).toHaveText("<script>alert(1)</script>U+001B[31mU+200B");
  await page.getByRole("treeitem", { name: "longlong" }).click();
  await expect(page.getByTestId("value")).toHaveText("long");
  await expectNoOverflow(page);

  await page.goto(cluster.url("tree", { q: "alert(1)", below: "/names" }));
  await expect(card(page, "Search results").getByRole("listitem")).toHaveCount(2);
  await expect(card(page, "Search results")).toContainText(MARKUP);
  await page.goto(cluster.url("history", { path: "/names" }));
  await expect(row(page, MARKUP)).toBeVisible();
  await expect(row(page, "gpj.U+202Eexe")).toBeVisible();
  await expectNoOverflow(page);

  const candidate = cluster.background(
    "elect",
    "--auth",
    `digest:${MARKUP}:x`,
    "--id",
    MARKUP,
    "/names/vote",
    "--",
    "sleep",
    "600",
  );
  await page.goto(cluster.url("locks", { path: "/names" }));
  await expect(row(page, "Leads")).toContainText(MARKUP);
  await page.goto(cluster.url("clients", { rows: "200" }));
  await expect(row(card(page, "Sessions"), `digest:${MARKUP}`)).toBeVisible();
  await cluster.stop(candidate);
});

test("values come out of the editor as they went in", async ({ page, cluster }) => {
  const json = '{"id":12345678901234567890123,"id":1.10,"e":"\\u00e9 \\" ,{","none":[]}';
  const values: Data[] = [
    json,
    "\ufeffone\r\ntwo\r\n",
    "mixed\r\nline\nends\r",
    "\n nul\u0000",
    { base64: "/wDDKA==" },
    "",
    null,
  ];
  for (const [index, data] of values.entries()) {
    const path = `/values/v${index}`;
    await cluster.create(path, data);
    await page.goto(cluster.url("tree", { path }));
    await expect(fact(card(page, "Stat"), "Version")).toHaveText("0");
    await button(page, "Edit").click();
    await confirm(page, "Save");
    await expect(fact(card(page, "Stat"), "Version")).toHaveText("1");
    expect((await cluster.node(path)).data).toEqual(data);
  }

  await page.goto(cluster.url("tree", { path: "/values/v0" }));
  await expect(page.getByTestId("value")).toContainText('"id": 12345678901234567890123,');
  await button(page, "Edit").click();
  await button(page, "Indent JSON").click();
  await confirm(page, "Save");
  const indented =
    '{\n  "id": 12345678901234567890123,\n  "id": 1.10,\n  "e": "\\u00e9 \\" ,{",\n  "none": []\n}';
  expect((await cluster.node("/values/v0")).data).toBe(indented);

  await page.goto(cluster.url("tree", { path: "/values/v1" }));
  await expect(page.getByTestId("value")).toContainText("two");
  await button(page, "Edit").click();
  await page.keyboard.press("Control+End");
  await page.keyboard.type("three\n");
  await confirm(page, "Save");
  expect((await cluster.node("/values/v1")).data).toBe("\ufeffone\r\ntwo\r\nthree\r\n");
});

test("a value of a megabyte can be read and edited, and a larger one is refused", async ({
  page,
  cluster,
}) => {
  const binary = randomBytes(1_000_000);
  await cluster.create("/large/binary", { base64: binary.toString("base64") });
  await page.goto(cluster.url("tree", { path: "/large/binary" }));
  await expect(page.getByText("Only the beginning is shown.")).toBeVisible();
  const downloading = page.waitForEvent("download");
  await button(page, "Download").click();
  expect(readFileSync(await (await downloading).path()).equals(binary)).toBe(true);

  const text = `${"x".repeat(999)}\n`.repeat(1000);
  await cluster.create("/large/text", text);
  await treeItem(page, "text").click();
  await expect(page.getByTestId("value")).toContainText("x".repeat(999));
  await button(page, "Edit").click();
  await page.keyboard.press("Control+End");
  await page.keyboard.insertText("!");
  await confirm(page, "Save");
  expect((await cluster.node("/large/text")).data === `${text}!`).toBe(true);

  await treeItem(page, "large").click();
  await expect(page.getByText("The node has no value (null).")).toBeVisible();
  await button(page, "Edit").click();
  const file = { name: "large", mimeType: "text/plain", buffer: Buffer.from(text + text.slice(0, 100_000)) };
  await page.locator('input[type="file"]').setInputFiles(file);
  await expect(page.getByRole("dialog").getByText("1 MiB")).toBeVisible();
  await button(page, "Save").click();
  await expect(page.getByRole("alert")).toContainText("That is too large.");
});
