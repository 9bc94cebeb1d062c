import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Events } from "../src/api/types";
import { parse, SHAPES } from "../src/i18n/server/template";
import { CATALOGS, toChinese } from "../src/i18n/server/translate";
import { button, card, expect, row, test } from "./support/fixtures";

const CRATES = fileURLToPath(new URL("../../crates", import.meta.url));
const PAIRS = CATALOGS.flatMap((catalog) => Object.values(catalog).flat());

/** The Rust code with continued strings joined. Tests and comments are left out: they may keep an old text. */
function rustSources(): string {
  const files = readdirSync(CRATES, { recursive: true, encoding: "utf8" }).filter(
    (file) => /\/src\/.*\.rs$/.test(file) && !/(^|\/)tests?(\/|\.rs$)/.test(file),
  );
  const code = (file: string) =>
    readFileSync(join(CRATES, file), "utf8")
      .replace(/^#\[cfg\(test\)\]\nmod tests \{.*/ms, "")
      .replace(/^ *\/\/.*/gm, "")
      .replace(/\\\n\s*/g, "");
  return files.map(code).join("\n");
}

test.describe("the catalogs", () => {
  test("have only English texts that the server has", () => {
    const sources = rustSources();
    const pieces = PAIRS.flatMap(([english]) => {
      const { start, placeholders } = parse(english);
      return [start, ...placeholders.map(({ after }) => after)];
    });
    // The server adds quotes and the separators of lists apart from the words.
    const words = pieces.map((piece) => piece.replace(/^[ ";:]+|[ "/]+$/g, ""));
    expect(words.filter((text) => !sources.includes(text))).toEqual([]);
  });

  test("have the same placeholders in both languages", () => {
    const names = (template: string) =>
      parse(template)
        .placeholders.map(({ name }) => name)
        .sort();
    for (const [english, chinese] of PAIRS) expect(names(chinese), english).toEqual(names(english));
  });

  test("define each kind of placeholder once", () => {
    const kinds = [SHAPES, ...CATALOGS].flatMap((table) => Object.keys(table));
    expect(kinds).toEqual([...new Set(kinds)]);
    const used = PAIRS.flatMap(([english]) => parse(english).placeholders.map(({ kind }) => kind));
    expect(used.filter((kind) => !kinds.includes(kind))).toEqual([]);
  });
});

test.describe("a translation", () => {
  const enabling = (paths: string, administrators: string) =>
    `enabling access control, which protects ${paths} from clients without a role there. All other paths ` +
    `stay OPEN to every client that their ACLs admit. The only administrators will be: ${administrators}`;

  test("keeps users' text", () => {
    for (const path of ["/the leader", "/{paths} $& 路径", "/a and 3 more"]) {
      expect(toChinese(enabling(path, "leader, the super user"))).toContain(`：${path}。`);
    }
  });

  test("keeps an optional warning", () => {
    const warning =
      ". The quorum ports need neither TLS nor SASL, so WHOEVER REACHES THEM can join as a server and " +
      "bypass access control";
    expect(toChinese(enabling("/a", "alice"))).toMatch(/仅有：alice$/);
    expect(toChinese(enabling("/a", `alice${warning}`))).toMatch(/仅有：alice。.*绕过访问控制$/);
    expect(toChinese(enabling("/a", "alice. An unknown warning"))).toBeUndefined();
  });

  test("names the absent servers only if the event does", () => {
    const event =
      "This server stays out of another ensemble, that of server 1, 2, and keeps its files. Decide which " +
      "data is right. On each server with the wrong data, stop it, run `mv version-2 version-2.old` in its " +
      "dataDir and dataLogDir, and start it";
    expect(toChinese(event)).toMatch(/服务器 1, 2 .*再启动它$/);
    expect(toChinese(`${event}. Also start server 4, which a quorum may need`)).toMatch(/另请启动服务器 4，/);
  });

  test("is refused if a path gives a plan two readings", () => {
    const path = "/a do not apply to /b";
    const plan = `the grants that protect ${path} do not apply to /c, so others may get access; check the roles for that path`;
    expect(toChinese(plan)).toBeUndefined();
    expect(toChinese(plan.replace(path, "/a"))).toBeDefined();
  });

  test("copes with an event that is cut", () => {
    const waiting = (host: string) =>
      `Waiting for server 2 (${host}:2888), which may have writes that the others lack: server 1 has damaged ` +
      "data. If that data is permanently lost, stop a server that abstains and run `oxkeeper " +
      "accept-data-loss` there. If most hosts are lost, or the ensemble was recovered from that, run " +
      "`oxkeeper member recover`";
    for (let length = 1; length < 300; length++) {
      expect(toChinese(waiting("h".repeat(length)).slice(0, 400)), `${length}`).toMatch(/^正在等待/);
    }
    expect(toChinese(`Quota exceeded: /${"a".repeat(383)}`)).toMatch(/^超出配额：\/a+…/);
  });

  test("is given up on a text that has too many readings", () => {
    const path = "/a from clients without a role there. The only administrators will be: ".repeat(250);
    expect(toChinese(enabling(path, "an unknown phrase"))).toBeUndefined();
    expect(toChinese(enabling("/a".repeat(500_000), "alice"))).toBeUndefined();
  });
});

test.describe("in a Chinese browser", () => {
  test.use({ locale: "zh-CN" });

  test("events and the plan for enabling access control are Chinese", async ({ page, launch }) => {
    const cluster = await launch();
    const leader = await cluster.leader();
    // The page is signed in to the first server.
    const follower = cluster.server(leader.id === 2 ? 3 : 2);
    await cluster.restart(follower);
    await expect(() => cluster.api("POST", "transfer-leader", { target: `${follower.id}` })).toPass();
    await expect(() => cluster.create("/app/db")).toPass();
    await cluster.run(["limit", "set", "--path", "/app", "--writes", "1"]);
    for (const value of ["a", "b", "c"]) await cluster.shell(["set", "/app/db", value]);
    await cluster.run(["role", "grant", "app", "--path", "/app", "--permissions", "rw"]);
    await cluster.addUser({ user: "alice", password: "password" });
    await cluster.run(["user", "grant", "alice", "--role", "app"]);

    const { events } = await cluster.api<Events>("GET", "events");
    expect(events.map(({ message }) => message).filter((text) => !toChinese(text))).toEqual([]);

    await page.goto(cluster.url());
    const table = card(page, "事件");
    const staged = ["已启动", "Leader 已确立", "没有留下停止记录", "Leader 转移", "的限额", "授予角色 app"];
    for (const text of staged) await expect(row(table, text).first()).toBeVisible();
    await expect(table.locator('[lang="en"]')).toHaveCount(0);

    await page.goto(cluster.url("access"));
    await button(page, "启用").click();
    const plan = page.getByRole("dialog").locator(".plan");
    await expect(plan).toContainText("无法访问：/app。");
    await expect(plan.locator('[lang="en"]')).toHaveCount(0);
  });
});
