import { fileURLToPath } from "node:url";
import { test as base, expect, type Locator, type Page } from "@playwright/test";
import { Cluster, type ClusterOptions, type Login } from "./cluster";

export { expect };

const ASSETS = new URL("../../../crates/server/admin/assets/console/", import.meta.url);

/** Chromium logs every failed request of the API, also one that the console expects and explains. */
function isFailedApiRequest(text: string, url: string): boolean {
  return text.startsWith("Failed to load resource") && /\/api\/|\/sign-in$/.test(url);
}

/** The pages on which a test is waiting for a question of the browser. */
const expectingQuestion = new WeakSet<Page>();

interface TestFixtures {
  /** The shared servers. The page is signed in to the first by a link. */
  cluster: Cluster;
  /** Starts servers of the test's own, and signs the page in to the first by a link unless told not to. */
  launch: (options?: ClusterOptions & { signedOut?: boolean }) => Promise<Cluster>;
}

interface WorkerFixtures {
  /** Three servers that tests share, each with its own subtree. */
  shared: Cluster;
}

export const test = base.extend<TestFixtures, WorkerFixtures>({
  shared: [
    // biome-ignore lint/correctness/noEmptyPattern: Playwright reads a fixture's dependencies from this pattern
    async ({}, use) => {
      const cluster = new Cluster();
      try {
        await cluster.launch();
        await use(cluster);
      } finally {
        await cluster.close();
      }
    },
    { scope: "worker" },
  ],

  cluster: async ({ page, shared }, use) => {
    await signInByLink(page, await shared.link());
    await use(shared);
  },

  launch: async ({ page }, use) => {
    const clusters: Cluster[] = [];
    await use(async (options) => {
      const cluster = new Cluster();
      clusters.push(cluster);
      await cluster.launch(options);
      if (!options?.signedOut) await signInByLink(page, await cluster.link());
      return cluster;
    });
    // The page must not go on asking ports that are given up.
    await page.goto("about:blank");
    for (const cluster of clusters) await cluster.close();
  },

  // Every test fails on a script error, a violation of the Content-Security-Policy, an alert or a foreign request.
  page: async ({ page }, use) => {
    const problems: string[] = [];
    page.on("pageerror", (error) => problems.push(String(error.stack)));
    page.on("console", (message) => {
      const failure =
        message.type() === "error" && !isFailedApiRequest(message.text(), message.location().url);
      if (failure) problems.push(`${message.text()} at ${message.location().url}`);
    });
    page.on("dialog", (dialog) => {
      if (expectingQuestion.delete(page)) return undefined;
      if (dialog.type() !== "beforeunload") problems.push(`dialog: ${dialog.message()}`);
      return dialog.accept();
    });
    page.on("request", (request) => {
      if (!/^(blob:)?https?:\/\/127\.0\.0\.1:/.test(request.url()))
        problems.push(`request: ${request.url()}`);
    });
    if (process.env.OXKEEPER_CONSOLE_FRESH) {
      await page.route(/\/(app|editor)\.(js|css)$/, (route) => {
        const name = route.request().url().split("/").at(-1) ?? "";
        return route.fulfill({ path: fileURLToPath(new URL(name, ASSETS)) });
      });
    }
    await use(page);
    expect(problems).toEqual([]);
  },
});

export function button(scope: Page | Locator, name: string): Locator {
  return scope.getByRole("button", { name, exact: true });
}

export function card(page: Page, name: string): Locator {
  return page.getByRole("region", { name, exact: true });
}

export function treeItem(page: Page, name: string): Locator {
  return page.getByRole("treeitem", { name, exact: true });
}

export function row(scope: Page | Locator, hasText: string | RegExp): Locator {
  return scope.getByRole("row").filter({ hasText });
}

/** The value that has this label in a list of facts. */
export function fact(scope: Locator, label: string): Locator {
  return scope.locator(`dt:text-is("${label}") + dd`);
}

/** Confirms the open dialog, and waits until it has done its work. */
export async function confirm(page: Page, label: string): Promise<void> {
  await button(page.getByRole("dialog"), label).click();
  await expect(page.getByRole("dialog")).toHaveCount(0);
}

/** Answers the question that `action` makes the browser ask, and returns it. */
export async function answerQuestion(
  page: Page,
  answer: "accept" | "dismiss",
  action: () => Promise<unknown>,
): Promise<string> {
  expectingQuestion.add(page);
  const answered = page.waitForEvent("dialog").then(async (dialog) => {
    await dialog[answer]();
    return dialog.message();
  });
  await action();
  return answered;
}

/** Leaves the tab signed in but empty, so that the next address loads the console anew. */
export async function signInByLink(page: Page, link: string): Promise<void> {
  await page.goto(link);
  await expect(page.getByRole("banner").getByRole("button", { name: /^(Sign out|退出登录)$/ })).toBeVisible();
  await page.goto("about:blank");
}

export async function signIn(page: Page, { user, password }: Login): Promise<void> {
  await button(page.getByRole("banner"), "Sign in").click();
  await page.getByRole("dialog").getByLabel("User").fill(user);
  await page.getByLabel("Password").fill(password);
  await confirm(page, "Sign in");
  await expect(page.getByRole("banner")).toContainText(`digest:${user}`);
}

export async function expectNoOverflow(page: Page): Promise<void> {
  const overflow = () =>
    page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
  await expect.poll(overflow).toBe(0);
}
