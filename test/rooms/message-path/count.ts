/**
 * Counts what a message and an idle page cost the server of the built package. Unlike times, these counts do not depend on the
 * machine's load. Each message is sent when the one before has reached the four pages of its room.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { LightMember } from '../../bench/light-member.ts';
import { inGroups, type Traffic } from '../../bench/room-traffic.ts';

const PAGES = 1000;
const PAGES_IN_ROOM = 4;
const MESSAGES = 500;
const PADDING = 'x'.repeat(170);
const SERVER = fileURLToPath(new URL('server.mjs', import.meta.url));
const PACKAGES = fileURLToPath(new URL('../../../.cache/reader/package.json', import.meta.url));

export interface Called {
  /** The file of the package. */
  readonly file: string;
  readonly name: string;
  readonly calls: number;
}

export interface PathCounts {
  /** The functions that at least every second message calls, with their calls for one message. */
  readonly path: readonly Called[];
  /** Of all functions, for one message. */
  readonly calls: number;
  readonly objectsPerPage: number;
}

type Ask = <Answer>(question?: 'objects' | 'calls') => Promise<Answer>;

export async function countPath(): Promise<PathCounts> {
  const folder = mkdtempSync(join(tmpdir(), 'odradek-message-path-'));
  const server = fork(SERVER, [PACKAGES, folder], { execArgv: [] });
  const exited = once(server, 'exit');
  const ask: Ask = async (question) => {
    if (question) server.send(question);
    const failed = exited.then(() => Promise.reject(new Error('the server has ended')));
    return (await Promise.race([once(server, 'message'), failed]))[0];
  };
  const pages: LightMember[] = [];
  try {
    return await countAt(ask, pages);
  } finally {
    for (const page of pages) page.disconnect();
    server.kill('SIGKILL');
    await exited;
    rmSync(folder, { recursive: true });
  }
}

async function countAt(ask: Ask, pages: LightMember[]): Promise<PathCounts> {
  const address = { product: 'odradek', url: `ws://127.0.0.1:${await ask()}/bus` } as const;
  let missing = 0;
  let onComplete: () => void;
  const arrived = (): void => void (--missing === 0 && onComplete());
  const traffic = { received: arrived, answered: arrived } as unknown as Traffic;
  const open = async (): Promise<void> => {
    const number = pages.length;
    const page = new LightMember(address, traffic, number, number % (PAGES / PAGES_IN_ROOM));
    pages.push(page);
    await page.connect();
  };
  const sendFrom = async (senders: readonly LightMember[]): Promise<void> => {
    for (const [number, { protocol, room }] of senders.entries())
      await new Promise<void>((resolve) => {
        missing = PAGES_IN_ROOM + 1;
        onComplete = resolve;
        protocol.publish(room, { number, padding: PADDING });
      });
  };

  // The first half pays for the rooms, and for compiled code.
  await inGroups(PAGES / 2, open);
  const before = await ask<number>('objects');
  await inGroups(PAGES / 2, open);
  const objectsPerPage = ((await ask<number>('objects')) - before) / (PAGES / 2);

  const senders = pages.slice(0, MESSAGES);
  await sendFrom(senders);
  await ask('calls');
  await sendFrom(senders);
  const all = (await ask<Called[]>('calls')).map((it) => ({ ...it, calls: it.calls / MESSAGES }));
  return {
    path: all.filter(({ calls }) => calls >= 0.5),
    calls: all.reduce((sum, { calls }) => sum + calls, 0),
    objectsPerPage,
  };
}
