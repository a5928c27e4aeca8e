/** Runs server.mjs with a heap of 128 MB, until the test ends. */
import { copyFile, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { READER } from '../../readme/run-block.ts';
import { startServerProcess } from '../hosting/server-process.ts';

export interface SmallServer {
  readonly host: string;
  /** Of the WebSocket. */
  readonly url: string;
  /** After a garbage collection. Rejects if the server has ended. */
  memory(): Promise<NodeJS.MemoryUsage>;
}

/** `limits` replace those that an app has by default. */
export async function startSmallServer(
  limits: Readonly<Record<string, number>> = {},
): Promise<SmallServer> {
  const folder = await mkdtemp(join(READER, 'unruly-'));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  await copyFile(new URL('server.mjs', import.meta.url), join(folder, 'server.mjs'));
  const args = [
    '--max-old-space-size=128',
    '--expose-gc',
    'server.mjs',
    'data',
    JSON.stringify(limits),
  ];
  const server = await startServerProcess<{ port: number }>(folder, args);
  onTestFinished(async () => void (await server.stop()));
  const host = `127.0.0.1:${server.printed.port}`;
  return {
    host,
    url: `ws://${host}/bus`,
    memory: async () =>
      (await fetch(`http://${host}/memory`)).json() as Promise<NodeJS.MemoryUsage>,
  };
}
