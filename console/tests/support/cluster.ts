import { type ChildProcess, execFile, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect } from "@playwright/test";
import type { Data, Ensemble, Node } from "../../src/api/types";
import { freePort } from "./ports";

const PROGRAM = process.env.OXKEEPER_BIN ?? "";
const JAVA = join(process.env.OXKEEPER_INTEROP_DIR ?? "", "java");

export interface Login {
  user: string;
  password: string;
}

export const SUPER: Login = { user: "super", password: "secret" };

/** The ACL that admits only this login. */
export function onlyFor({ user, password }: Login): string[] {
  return [`digest:${user}:${createHash("sha1").update(`${user}:${password}`).digest("base64")}:cdrwa`];
}

const SETTINGS = {
  tickTime: "2000",
  initLimit: "30",
  syncLimit: "15",
  "admin.serverAddress": "127.0.0.1",
  "oxkeeper.console": "read-write",
  // A busy machine must not cause an election.
  "oxkeeper.heartbeatTimeoutMs": "20000",
  "DigestAuthenticationProvider.superDigest": "super:lK75jTNcA+U9vtVEw5vB51mj/w4=",
};

export interface Server {
  id: number;
  client: string;
  admin: string;
  dir: string;
  process?: ChildProcess;
}

export interface ClusterOptions {
  size?: number;
  settings?: Record<string, string>;
}

/** Real servers on loopback, and the programs that use them. */
export class Cluster {
  readonly servers: Server[] = [];
  readonly #dir = mkdtempSync(join(tmpdir(), "oxkeeper-console-"));
  readonly #children = new Set<ChildProcess>();

  async launch({ size = 3, settings = {} }: ClusterOptions = {}): Promise<void> {
    const members: string[] = [];
    for (let id = 1; id <= size; id++) {
      const [client, admin] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
      this.servers.push({ id, client, admin, dir: join(this.#dir, `server-${id}`) });
      members.push(`server.${id}=127.0.0.1:${await freePort()}:${await freePort()};${client}`);
    }
    for (const server of this.servers) {
      const own = {
        dataDir: server.dir,
        clientPortAddress: "127.0.0.1",
        clientPort: server.client.split(":")[1],
        "admin.serverPort": server.admin.split(":")[1],
      };
      const lines = Object.entries({ ...SETTINGS, ...own, ...settings }).map((entry) => entry.join("="));
      mkdirSync(server.dir);
      writeFileSync(join(server.dir, "myid"), `${server.id}\n`);
      writeFileSync(join(server.dir, "zoo.cfg"), `${[...lines, ...(size > 1 ? members : [])].join("\n")}\n`);
      this.start(server);
    }
    for (const server of this.servers) await this.#untilServing(server);
  }

  server(id: number): Server {
    const server = this.servers[id - 1];
    if (!server) throw new Error(`there is no server ${id}`);
    return server;
  }

  start(server: Server): void {
    server.process = this.#spawn(PROGRAM, ["server", join(server.dir, "zoo.cfg")], join(server.dir, "log"));
  }

  startJava(server: Server): void {
    const options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dzookeeper.admin.enableServer=false"];
    const main = ["-cp", `${JAVA}/lib/*:${JAVA}/conf`, "org.apache.zookeeper.server.quorum.QuorumPeerMain"];
    server.process = this.#spawn(
      "java",
      [...options, ...main, join(server.dir, "zoo.cfg")],
      join(server.dir, "log"),
    );
  }

  async kill(server: Server): Promise<void> {
    if (server.process) await this.stop(server.process, "SIGKILL");
  }

  async restart(server: Server): Promise<void> {
    await this.kill(server);
    this.start(server);
    await this.#untilServing(server);
  }

  async leader(): Promise<Server> {
    let leader: number | null = null;
    await expect(async () => {
      ({ leader } = await this.api<Ensemble>("GET", "ensemble"));
      expect(leader).not.toBeNull();
    }).toPass({ timeout: 30_000 });
    return this.server(leader ?? 0);
  }

  /** The address of a view. */
  url(view = "", parameters: Record<string, string> = {}, server = this.server(1)): string {
    const query = new URLSearchParams(parameters).toString();
    return `http://${server.admin}/console/#/${view}${query && `?${query}`}`;
  }

  /** A new link that signs a browser in. */
  link(server = this.server(1)): Promise<string> {
    return this.run(["console", "--admin", server.admin]);
  }

  /** Stores a user who has no role. */
  async addUser({ user, password }: Login): Promise<void> {
    await this.run(["user", "add", user, "--password-stdin"], `${password}\n`);
  }

  /** A request of the super user to the first running server. */
  async api<T>(method: string, route: string, query: Record<string, string> = {}, body?: object): Promise<T> {
    const server = this.servers.find(({ process }) => process && this.#children.has(process));
    const response = await fetch(`http://${server?.admin}/api/${route}?${new URLSearchParams(query)}`, {
      method,
      headers: {
        Authorization: `digest ${SUPER.user}:${SUPER.password}`,
        "Content-Type": "application/json",
      },
      body: body && JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`${method} ${route}: ${response.status} ${await response.text()}`);
    return response.json();
  }

  async create(path: string, data: Data = "", acl?: string[]): Promise<void> {
    await this.api("POST", "node", { path }, { data, acl, parents: true });
  }

  node(path: string): Promise<Node> {
    return this.api("GET", "node", { path });
  }

  /** Runs a command of `oxkeeper` to its end, and returns its output. */
  async run(args: string[], input = ""): Promise<string> {
    const running = promisify(execFile)(PROGRAM, args, { env: this.#environment() });
    running.child.stdin?.on("error", () => {}).end(input);
    return (await running).stdout.trimEnd();
  }

  /** The last line of output of a command of the shell, which uses the first server's client port. */
  async shell(args: string[], input?: string): Promise<string> {
    const output = await this.run(["cli", "-server", this.server(1).client, ...args], input);
    return output.slice(output.lastIndexOf("\n") + 1);
  }

  /** Starts a command of `oxkeeper` that keeps running. */
  background(...args: string[]): ChildProcess {
    return this.#spawn(PROGRAM, args, join(this.#dir, "clients.log"));
  }

  async stop(child: ChildProcess, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    if (!this.#children.has(child)) return;
    const exited = once(child, "exit");
    child.kill(signal);
    await exited;
  }

  async close(): Promise<void> {
    for (const child of [...this.#children].reverse()) await this.stop(child, "SIGKILL");
    rmSync(this.#dir, { recursive: true, force: true, maxRetries: 3 });
  }

  #environment(): NodeJS.ProcessEnv {
    const { client, admin } = this.server(1);
    return { ...process.env, OXKEEPER_SERVERS: client, OXKEEPER_ADMIN: admin, OXKEEPER_AUTH: undefined };
  }

  #spawn(program: string, args: string[], log: string): ChildProcess {
    const output = openSync(log, "a");
    const child = spawn(program, args, {
      cwd: this.#dir,
      env: this.#environment(),
      stdio: ["ignore", output, output],
    });
    closeSync(output);
    this.#children.add(child);
    return child.once("exit", () => this.#children.delete(child));
  }

  async #untilServing(server: Server): Promise<void> {
    await expect(async () => {
      const session = await fetch(`http://${server.admin}/api/session`).then(
        (response) => response.json(),
        () => ({}),
      );
      expect(session.serving, readFileSync(join(server.dir, "log"), "utf8")).toBe(true);
    }).toPass({ timeout: 60_000, intervals: [100] });
  }
}
