// Processes of `genomdb serve`, each with a directory of its own.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { createInterface } from "node:readline";

export const PROGRAM = resolve(process.env.GENOMDB_PROGRAM ?? "../target/debug/genomdb");
const SETTINGS = "placement: {disk_used_percent_max: 99}\nusers: {reader: {query.timeout: 10min}}\n";

export class Node {
  readonly directory = mkdtempSync(join(tmpdir(), "genomdb-page-"));
  readonly tokens = { admin: "", reader: "" };
  /** The address of the page, and the one for other nodes. */
  url = "";
  address = "";
  settings = SETTINGS;
  private child?: ChildProcess;

  run(program: string, ...args: string[]) {
    return execFileSync(program, args, {
      cwd: this.directory,
      encoding: "utf8",
      stdio: "pipe",
      maxBuffer: 1 << 28,
    });
  }

  genomdb(...args: string[]) {
    return this.run(PROGRAM, ...args);
  }

  write(name: string, text: string) {
    writeFileSync(join(this.directory, name), text);
    return name;
  }

  example(name: string) {
    copyFileSync(`../examples/data/${name}`, join(this.directory, basename(name)));
    return basename(name);
  }

  async start(...args: string[]) {
    const addresses = [
      "--listen",
      "127.0.0.1:0",
      "--http",
      "127.0.0.1:0",
      "--config",
      this.write("node.yaml", this.settings),
    ];
    const child = spawn(PROGRAM, ["serve", ...addresses, ...args], { cwd: this.directory });
    this.child = child;
    let log = "";
    child.stderr.on("data", (more) => {
      log += more;
    });
    for await (const line of createInterface(child.stdout)) {
      this.address ||= /listens at (\S+)/.exec(line)?.[1] ?? "";
      this.url = /^open (\S+) in a browser/.exec(line)?.[1] ?? "";
      if (this.url) return this;
    }
    throw new Error(`the node has ended: ${log}`);
  }

  /** Sends a request as the admin, and returns the JSON of the response. */
  async call(path: string, body?: string) {
    const headers = { Authorization: `Bearer ${this.tokens.admin}` };
    return (await fetch(this.url + path, { method: body ? "POST" : "GET", body, headers })).json();
  }

  async kill() {
    if (this.child?.kill("SIGKILL")) await once(this.child, "exit");
  }

  async remove() {
    await this.kill();
    rmSync(this.directory, { recursive: true });
  }
}
