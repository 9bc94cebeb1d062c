import { createServer, request } from "node:http";
import {
  answerQuestion,
  button,
  confirm,
  expect,
  expectNoOverflow,
  test,
  treeItem,
} from "./support/fixtures";
import { freePort } from "./support/ports";

test("the tree and its dialogs work by keyboard alone", async ({ page, cluster }) => {
  await cluster.create("/keys/alpha/inner", "found");
  await cluster.create("/keys/beta");
  await page.goto(cluster.url("tree", { path: "/keys" }));
  await expect(treeItem(page, "beta")).toBeVisible();
  const tree = page.getByRole("tree");
  const press = async (key: string, name: string) => {
    await page.keyboard.press(key);
    await expect(tree).toHaveAttribute(
      "aria-activedescendant",
      (await treeItem(page, name).getAttribute("id")) ?? "",
    );
  };
  await page.getByLabel("Filter the children of keys").focus();
  await press("Tab", "keys");
  await press("b", "beta");
  await press("ArrowUp", "alpha");
  await press("ArrowRight", "alpha");
  await expect(treeItem(page, "inner")).toHaveAttribute("aria-level", "4");
  await press("ArrowRight", "inner");
  await press("Enter", "inner");
  await expect(page.getByTestId("value")).toHaveText("found");
  await press("ArrowLeft", "alpha");
  await press("ArrowLeft", "alpha");
  await expect(treeItem(page, "alpha")).toHaveAttribute("aria-expanded", "false");
  await press("Home", "/");

  await button(page, "Delete").press("Enter");
  await expect(button(page, "Cancel")).toBeFocused();
  await page.keyboard.press("Escape");
  await expect(button(page, "Delete")).toBeFocused();
  await button(page, "New child").press("Enter");
  await page.keyboard.type("typed\n");
  await expect(treeItem(page, "typed")).toHaveAttribute("aria-selected", "true");
});

test("Back during an edit asks, and keeps the text if that is refused", async ({ page, cluster }) => {
  await cluster.create("/back", "stored");
  await page.goto(cluster.url("locks", { path: "/back" }));
  const value = page.getByRole("dialog").getByLabel("Value");
  const edit = async (text: string) => {
    await page.goto(cluster.url("tree", { path: "/back" }));
    await button(page, "Edit").click();
    await expect(page.locator(".cm-editor")).toBeVisible();
    await value.fill(text);
    await page.keyboard.press("Escape");
    await expect(page.getByText("Your changes are not saved.")).toBeVisible();
  };
  const back = () => page.evaluate(() => history.back());

  await edit("kept");
  for (const _ of ["once", "again"]) {
    expect(await answerQuestion(page, "dismiss", back)).toContain("Discard them?");
    await expect(page).toHaveURL(/#\/tree\?path=%2Fback$/);
    await expect(value).toHaveText("kept");
  }
  await confirm(page, "Save");
  await page.goBack();
  await expect(page).toHaveTitle(/^Locks/);

  await edit("discarded");
  await answerQuestion(page, "accept", back);
  await expect(page).toHaveTitle(/^Locks/);
  expect((await cluster.node("/back")).data).toBe("kept");
});

test.describe("on a Chinese phone in the dark", () => {
  test.use({ locale: "zh-CN", colorScheme: "dark", viewport: { width: 360, height: 740 } });

  test("every view fits, and the user's choices are remembered", async ({ page, cluster }) => {
    await page.goto(cluster.url());
    const html = page.locator("html");
    await expect(html).toHaveAttribute("data-theme", "dark");
    const views = {
      集群: "平均延迟",
      节点树: "修改时间",
      历史: "实时",
      客户端: "负载排行",
      访问控制: "受保护的路径",
      锁与服务: "有争用的锁",
    };
    for (const [view, content] of Object.entries(views)) {
      await page.getByRole("link", { name: view, exact: true }).click();
      await expect(page.getByText(content)).toBeVisible();
      await expect(page).toHaveTitle(`${view} · Oxkeeper`);
      await expectNoOverflow(page);
    }
    await button(page, "浅色主题").click();
    await button(page, "English").click();
    await expect(page.getByText("Contended")).toBeVisible();
    await page.reload();
    await expect(html).toHaveAttribute("lang", "en");
    await expect(html).toHaveAttribute("data-theme", "light");
    await expectNoOverflow(page);
  });
});

test("a hidden tab asks nothing, and catches up when it is shown", async ({ page, cluster }) => {
  await cluster.create("/hidden", "before");
  await page.clock.install();
  await page.goto(cluster.url("tree", { path: "/hidden" }));
  await expect(page.getByText("Live", { exact: true })).toBeVisible();
  await expect(page.getByTestId("value")).toHaveText("before");
  const setHidden = (hidden: boolean) =>
    page.evaluate((value) => {
      Object.defineProperty(document, "hidden", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
    }, hidden);
  const feedClosed = page.waitForEvent("requestfailed", (failed) => failed.url().includes("follow=true"));
  await setHidden(true);
  await feedClosed;

  const requests: string[] = [];
  page.on("request", (sent) => requests.push(sent.url()));
  await page.clock.fastForward("10:00");
  await cluster.shell(["set", "/hidden", "after"]);
  expect(requests).toEqual([]);
  await setHidden(false);
  await expect(page.getByTestId("value")).toHaveText("after");
});

test("works behind a proxy with a path prefix", async ({ page, cluster }) => {
  await cluster.create("/proxied", "through");
  const proxy = createServer((incoming, outgoing) => {
    const { url = "", method, headers } = incoming;
    if (!url.startsWith("/zk/")) return void outgoing.writeHead(404).end();
    const upstream = request(
      `http://${cluster.server(1).admin}${url.slice(3)}`,
      { method, headers },
      (answer) => {
        answer.pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers));
      },
    );
    outgoing.on("close", () => upstream.destroy());
    incoming.pipe(upstream.on("error", () => outgoing.destroy()));
  });
  const port = await freePort();
  await new Promise<void>((resolve) => proxy.listen(port, "127.0.0.1", resolve));
  try {
    await page.goto(`http://127.0.0.1:${port}/zk/`);
    await expect(page.getByText("Sign-in required.")).toBeVisible();
    await page.goto((await cluster.link()).replace(cluster.server(1).admin, `127.0.0.1:${port}/zk`));
    await expect(button(page, "Sign out")).toBeVisible();
    await page.getByRole("link", { name: "Tree" }).click();
    await treeItem(page, "proxied").click();
    await expect(page.getByTestId("value")).toHaveText("through");
    await button(page, "Edit").click();
    await page.getByRole("dialog").getByLabel("Value").fill("and back");
    await button(page, "Save").click();
    await expect(page.getByTestId("value")).toHaveText("and back");
    await page.goto("about:blank");
  } finally {
    proxy.close().closeAllConnections();
  }
});
