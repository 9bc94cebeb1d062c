import { expect, test, treeItem } from "./support/fixtures";

const CHILDREN = Number(process.env.OXKEEPER_CONSOLE_CHILDREN ?? 1_000_000);
const BATCH = 10_000;
const RUNS = 5;

test("the time from a click on a node with many children until they are painted", async ({
  page,
  launch,
}) => {
  const cluster = await launch();
  await cluster.create("/wide");
  for (let first = 0; first < CHILDREN; first += BATCH) {
    const length = Math.min(BATCH, CHILDREN - first);
    const creates = Array.from({ length }, (_, index) => `create /wide/n${first + index}`);
    await cluster.shell(["multi"], creates.join("\n"));
  }
  expect((await cluster.node("/wide")).stat.children).toBe(CHILDREN);

  const times: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    await page.goto("about:blank");
    await page.goto(cluster.url("tree"));
    const time = await treeItem(page, "wide").evaluate(async (item: HTMLElement, children) => {
      const start = performance.now();
      item.click();
      const shown = () =>
        document.querySelector(`[aria-setsize="${children}"]`) &&
        document.querySelector(".facts")?.textContent?.includes(children.toLocaleString("en-US"));
      while (!shown()) await new Promise(requestAnimationFrame);
      await new Promise(requestAnimationFrame);
      return performance.now() - start;
    }, CHILDREN);
    times.push(Math.round(time));
  }
  console.log(`Opening a node with ${CHILDREN} children, first run first: ${times.join(", ")} ms`);
});
