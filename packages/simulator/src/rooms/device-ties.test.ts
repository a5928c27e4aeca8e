/** Tests a preloaded answer and an answer of the device that have one offset, and differ because a view has changed between them. */
import { defineApp, preloadedQuery, query, topic } from '@odradek/rooms/strict';
import { describe, expect, it } from 'vitest';
import { ClientPage, watched } from '../testing/client-page.ts';
import { startBoard } from '../testing/test-board.ts';

const name = 'team';
const jobs = topic<{ n: number }>('jobs', { keep: 'latest', indexes: { n: ['n'] } });
const first = (limit: number) => ({ index: 'n', limit });
const PRELOADED = first(9);

interface Snapshot {
  readonly rows: readonly { readonly id: string }[];
  readonly isComplete: boolean;
}

const keysOf = ({ rows }: Snapshot): string => rows.map(({ id }) => id).join('');

/** The room has the rows a and b. `toggle` reveals or hides b. */
async function start(isHidden: boolean, clockAheadMs = 0) {
  const app = defineApp({
    topics: { jobs },
    authenticate: () => ({ id: 'ann' }),
    rooms: {
      [name]: { read: () => true, view: { jobs: (_, { key }) => !isHidden || key !== 'b' } },
    },
  });
  const world = await startBoard(app);
  const server = world.servers[0]!.server!;
  for (const [n, key] of ['a', 'b'].entries())
    await world.result(server.room(name).publish(jobs, { key, value: { n } }));
  const page = new ClientPage(world, 'ann');
  page.clockAheadMs = clockAheadMs;
  await page.lead();
  const device = {
    world,
    page,
    room: page.front().room(name),
    preload: () =>
      world.result(server.room(name).preload(jobs, { user: { id: 'ann' }, query: PRELOADED })),
    async toggle() {
      isHidden = !isHidden;
      await world.result(server.recheck({ user: 'ann' }));
      await world.wait(300);
    },
    async open(options: object) {
      const shown = watched(query(device.room, jobs, options));
      await world.wait(300);
      return shown;
    },
    async close(shown: { stop(): void }) {
      shown.stop();
      await world.wait(1500);
    },
    async crash() {
      page.crash();
      page.storageError = undefined;
      page.setOffline(true);
      await page.lead();
    },
  };
  return device;
}

const CASES = ['hides', 'reveals'].flatMap((change) =>
  [9, 8].flatMap((limit) =>
    ['open', 'closed', 'reloaded'].map((state) => ({ change, limit, state })),
  ),
);

describe.each(['preloaded', 'stored'])('if the %s answer is the later one', (later) => {
  /** Returns the renders of the preloaded list, and of a list with this limit that is opened after it. */
  async function run({ change, limit, state }: (typeof CASES)[number], clockAheadMs = 0) {
    const device = await start(change === 'reveals', clockAheadMs);
    let preloaded = await device.preload();
    if (later === 'stored') await device.toggle();
    const before = await device.open(first(limit));
    device.page.setOffline(true);
    if (state !== 'open') await device.close(before);
    if (later === 'preloaded') {
      await device.toggle();
      preloaded = await device.preload();
    }
    if (state === 'reloaded') {
      await device.crash();
      device.room = device.page.front().room(name);
    }
    const shown = watched(preloadedQuery(device.room, jobs, preloaded, PRELOADED));
    const renders = shown.all;
    renders.unshift(shown());
    await device.world.wait(300);
    return { renders, other: await device.open(first(limit)) };
  }

  it.each(CASES)('a view $change a row, and a list of $limit is $state', async (each) => {
    const { renders, other } = await run(each);
    const present = each.change === 'hides' ? 'a' : 'ab';
    for (const last of [renders.at(-1)!, other()]) {
      if (each.change === 'hides' || later === 'preloaded') expect(keysOf(last)).toBe(present);
      // After a reload, an earlier preloaded answer to another query is still complete as of its own time.
      else if (last.isComplete && (last === other() || each.state === 'open'))
        expect(keysOf(last)).toBe(present);
    }
    const isKnown = later === 'preloaded' || each.state !== 'reloaded';
    if (isKnown && each.change === 'hides') expect(renders.map(keysOf)).not.toContain('ab');
    if (later === 'preloaded') expect(new Set(renders.map(keysOf))).toEqual(new Set([present]));
  });

  it.each([9, 8])('a wrong clock does not make a wrong list of %i complete', async (limit) => {
    const clockAheadMs = later === 'preloaded' ? 60_000 : -60_000;
    const { other } = await run({ change: 'reveals', limit, state: 'reloaded' }, clockAheadMs);
    expect(other().isComplete && keysOf(other())).not.toBe('a');
  });
});

it.each(['open', 'closed'])(
  'keeps a revealed row that the storage has missed (%s)',
  async (state) => {
    const device = await start(true);
    let shown = await device.open(first(9));
    device.page.storageError = new Error('the disk is busy');
    await device.toggle();
    expect(keysOf(shown())).toBe('ab');
    if (state === 'closed') await device.close(shown);
    await device.crash();
    if (state === 'closed') shown = await device.open(first(9));
    await device.world.wait(300);
    expect(shown().isComplete && keysOf(shown())).not.toBe('a');
  },
);
