// Tests and benchmarks of the page, in the Chromium of the machine.

import { execFileSync } from "node:child_process";
import { defineConfig } from "@playwright/test";

const executablePath = execFileSync("which", [process.env.GENOMDB_BROWSER ?? "chromium"], {
  encoding: "utf8",
}).trim();

export default defineConfig({
  testDir: "tests",
  workers: 1,
  forbidOnly: true,
  reporter: "list",
  timeout: 240_000,
  expect: { timeout: 60_000 },
  use: {
    viewport: { width: 1360, height: 820 },
    screenshot: "only-on-failure",
    actionTimeout: 60_000,
    launchOptions: { executablePath, args: ["--disable-gpu", "--disable-quic"] },
  },
  projects: [
    { name: "tests", testMatch: "*.test.ts" },
    { name: "bench", testMatch: "bench.ts" },
  ],
});
