import { defineConfig } from "@playwright/test";

// interop/console/run.sh sets the environment.
export default defineConfig({
  testDir: "tests",
  // The tests mostly wait for the next poll.
  workers: 2,
  reporter: "list",
  forbidOnly: true,
  // These only end a test that has failed; a busy machine must not reach them.
  timeout: 180_000,
  expect: { timeout: 30_000 },
  use: {
    viewport: { width: 1280, height: 800 },
    locale: "en-US",
    actionTimeout: 30_000,
    screenshot: "only-on-failure",
    launchOptions: {
      executablePath: process.env.OXKEEPER_CHROMIUM,
      args: ["--disable-gpu", "--disable-quic"],
    },
  },
  projects: [
    { name: "tests", testMatch: "*.test.ts" },
    { name: "benchmark", testMatch: "benchmark.ts", timeout: 1_200_000 },
    { name: "screenshots", testMatch: "screenshots.ts", timeout: 600_000 },
  ],
});
