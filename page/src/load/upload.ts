// Sends a file to the server, which loads it while it arrives.

import { authorization, refusal, renewLogin } from "../server";

export interface Warning {
  kind: string;
  line: number | null;
  record: number | null;
  reason: string;
  count: number;
}

export interface Report {
  dataset: string;
  table: string;
  format: string;
  records: number;
  stored_bytes: number;
  warnings: Warning[];
  set_aside: number;
  set_aside_table: string | null;
  elapsed_ms: number;
}

/**
 * Loads a file, with the parameters of `/v1/load`. `fetch` would not tell how much of it is sent.
 *
 * The server's lines of progress are of no use here: of a response that comes before the last byte is sent, Chromium
 * reads only one with the status of an error.
 */
export async function upload(
  file: File,
  options: Record<string, string>,
  signal: AbortSignal,
  onProgress: (sent: number) => void,
): Promise<Report> {
  const given = Object.entries({ name: file.name, ...options }).filter(([, value]) => value);
  await renewLogin();
  const headers = {
    ...authorization(),
    "Content-Type": "application/octet-stream",
  };
  return new Promise((resolve, reject) => {
    const stopped = new Error("the load was stopped");
    if (signal.aborted) throw stopped;
    const request = new XMLHttpRequest();
    request.open("POST", `v1/load?${new URLSearchParams(given)}`);
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    request.upload.onprogress = ({ loaded }) => onProgress(loaded);
    request.onload = () => {
      if (request.status === 200) resolve(JSON.parse(request.responseText));
      else reject(refusal(request.status, request.responseText));
    };
    request.onerror = () => reject(new Error("the connection broke, or the file cannot be read"));
    request.onabort = () => reject(stopped);
    signal.addEventListener("abort", () => request.abort());
    request.send(file);
  });
}
