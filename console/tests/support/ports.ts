// Ports are claimed in blocks, as by crates/test/testkit/src/process/ports.rs, so that no other test process takes
// the port of a stopped server.
import { createSocket } from "node:dgram";
import { createServer } from "node:net";

const PORT_MIN = 16_000;
const BLOCK_PORTS = 100;
const BLOCKS = 150;
const unused: number[] = [];

export async function freePort(): Promise<number> {
  for (;;) {
    const port = unused.shift();
    if (port === undefined) await claimBlock();
    else if (await canListen(port)) return port;
  }
}

async function claimBlock(): Promise<void> {
  for (let tried = 0; tried < BLOCKS; tried++) {
    const first = PORT_MIN + ((process.pid + tried) % BLOCKS) * BLOCK_PORTS;
    const socket = createSocket("udp4").unref();
    const claimed = await new Promise((resolve) => {
      socket.once("error", () => resolve(false)).bind(first, "127.0.0.1", () => resolve(true));
    });
    if (claimed) {
      unused.push(...Array.from({ length: BLOCK_PORTS - 1 }, (_, index) => first + 1 + index));
      return;
    }
    socket.close();
  }
  throw new Error("all blocks of test ports are claimed");
}

function canListen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
