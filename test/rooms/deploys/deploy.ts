/** Replaces an app's server on one machine while its pages write, and fails if a write is lost, repeated or out of order. */
import { deepStrictEqual, strictEqual } from 'node:assert';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RoomClient, RoomClientOptions } from '@odradek/rooms/client';
import { until } from '../../support/until.ts';
import { spawnAppServer, type AppServer, type ServerTask } from './app-server.ts';

const ROOM_SIZE = 4;

export interface DeployPlan extends ServerTask {
  readonly root: string;
  readonly dataDir: string;
  readonly pages: number;
  /** Between two writes of a page. */
  readonly intervalMs: number;
  /** How many writes of each page are accepted before the deploy, and at least how many follow it. */
  readonly writes: number;
}

export interface DeployResult {
  /** The longest time from a `publish` until it was accepted. */
  readonly pauseMs: number;
  /** From the signal to the old process until the new one listens. */
  readonly handoverMs: number;
  /** From the creation of a process until it listens, with the same data and without pages. */
  readonly startMs: number;
  readonly written: number;
}

type Message = readonly [page: number, count: number];

class Page {
  readonly seen: Message[] = [];
  sent = 0;
  accepted = 0;
  pauseMs = 0;
  readonly bus: RoomClient;
  readonly #number: number;
  readonly #room: ReturnType<RoomClient['room']>;
  readonly #fail: (error: unknown) => void;

  constructor(bus: RoomClient, number: number, fail: (error: unknown) => void) {
    this.bus = bus;
    this.#number = number;
    this.#room = bus.room(`room/${Math.floor(number / ROOM_SIZE)}`);
    this.#fail = fail;
    this.#read().catch(fail);
  }

  write(): void {
    this.#write().catch(this.#fail);
  }

  async #write(): Promise<void> {
    const startedMs = performance.now();
    const value: Message = [this.#number, this.sent++];
    const outcome = await (await this.#room.publish('messages', { value })).settled();
    strictEqual(outcome.state, 'sent');
    this.accepted++;
    this.pauseMs = Math.max(this.pauseMs, performance.now() - startedMs);
  }

  async #read(): Promise<void> {
    for await (const { value } of this.#room.follow<Message>('messages', { from: 'earliest' }))
      this.seen.push(value);
  }
}

export async function deploy({
  root,
  pages: count,
  intervalMs,
  writes,
  ...task
}: DeployPlan): Promise<DeployResult> {
  const { connect } = createRequire(task.packages)('odradek') as {
    connect(options: RoomClientOptions): Promise<RoomClient>;
  };
  const servers: AppServer[] = [];
  const pages: Page[] = [];
  const failures: unknown[] = [];
  const start = (): AppServer => servers[servers.push(spawnAppServer(root, task)) - 1]!;
  const open = async (number: number): Promise<Page> => {
    const rooms = `ws://127.0.0.1:${task.webPort}/bus`;
    const bus = await connect({ rooms, credentials: async () => `user-${number}` });
    const page = new Page(bus, number, (error) => failures.push(error));
    pages.push(page);
    return page;
  };
  const all = (holds: (page: Page, number: number) => boolean): Promise<void> =>
    until(() => {
      if (failures.length > 0) throw failures[0];
      return pages.every(holds);
    });
  const closePages = (): Promise<unknown> =>
    Promise.all(pages.splice(0).map(({ bus }) => bus.close()));
  let isWriting = true;
  try {
    const old = start();
    await old.listening();
    for (let number = 0; number < count; number++) await open(number);
    await all(({ bus }) => bus.getSnapshot().connection === 'online');
    pages.forEach(async (page, number) => {
      await sleep((intervalMs * number) / count);
      // oxlint-disable-next-line no-unmodified-loop-condition -- the deploy ends it
      for (; isWriting; await sleep(intervalMs)) page.write();
    });
    await all(({ accepted }) => accepted >= writes);

    const next = start();
    await until(() => next.log().includes('waiting for it to stop'));
    for (const page of pages) page.pauseMs = 0;
    const signalledMs = performance.now();
    const stopped = old.stop();
    await next.listening();
    const handoverMs = performance.now() - signalledMs;
    strictEqual(await stopped, 0, old.log());
    const sentBefore = pages.map(({ sent }) => sent);
    await all(({ accepted }, number) => accepted >= sentBefore[number]! + writes);
    isWriting = false;
    await all(({ accepted, sent }) => accepted === sent);

    const sent = pages.map((page) => page.sent);
    const pauseMs = Math.max(...pages.map((page) => page.pauseMs));
    const checkPages = async (): Promise<void> => {
      await all(
        ({ seen }, number) => seen.length >= sum(roomMatesOf(number, count).map((it) => sent[it]!)),
      );
      pages.forEach(({ seen }, number) => checkOrder(seen, roomMatesOf(number, count), sent));
      await closePages();
    };
    await checkPages();

    strictEqual(await next.stop(), 0, next.log());
    const spawnedMs = performance.now();
    await start().listening();
    const startMs = performance.now() - spawnedMs;
    // New pages have no copies, so they show what the server has stored.
    for (let number = 0; number < count; number++) await open(number);
    await checkPages();
    return { pauseMs, handoverMs, startMs, written: sum(sent) };
  } finally {
    isWriting = false;
    await closePages();
    await Promise.all(servers.map((server) => server.stop('SIGKILL')));
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

const roomMatesOf = (page: number, pages: number): number[] =>
  Array.from({ length: ROOM_SIZE }, (_, at) => page - (page % ROOM_SIZE) + at).filter(
    (it) => it < pages,
  );

function checkOrder(
  seen: readonly Message[],
  writers: readonly number[],
  sent: readonly number[],
): void {
  for (const writer of writers)
    deepStrictEqual(
      seen.filter(([page]) => page === writer).map(([, count]) => count),
      Array.from({ length: sent[writer]! }, (_, count) => count),
      `the writes of page ${writer} have not arrived once and in order`,
    );
}
