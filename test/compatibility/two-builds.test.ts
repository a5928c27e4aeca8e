/** Pages of c8019ccf and of this checkout use one profile, in turn and side by side. The oldest tab of the latest build has the session. */
import type { BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  INSTALLED,
  call,
  cards,
  importPathOf,
  startRoomsSite,
  type RoomsSite,
} from '../page/rooms-site.ts';
import { patientContext } from '../support/patient-context.ts';
import { sharedChromium } from '../support/shared-chromium.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { storedData, unpack, type StoredFiles } from './stored-data.ts';

const SOURCE = `import { mutation, openRooms, topic } from 'odradek/app';
  import { install } from ${importPathOf('../compatibility/two-builds-app.js')};
  install({ openRooms, topic, mutation });`;
const MANY = Number(process.env['TEST_ROWS'] ?? 2_000);
const ROW_BYTES = 1_000;

const browser = sharedChromium();
let site: RoomsSite;
beforeAll(async () => {
  await using folder = await temporaryFolder();
  await unpack(await storedData<StoredFiles>('page-build-c8019ccf'), folder.path);
  site = await startRoomsSite({ earlier: [folder.path, SOURCE], present: [INSTALLED, SOURCE] });
});
beforeEach(() => site.setOnline(true));
afterAll(async () => {
  await browser.close();
  await site[Symbol.asyncDispose]();
});

async function fill(room: string, count: number): Promise<void> {
  const value = { title: 'x'.repeat(ROW_BYTES), votes: 0 };
  const keys = Array.from({ length: count }, (_, at) => `k${at}`);
  while (keys.length > 0)
    await Promise.all(
      keys.splice(0, 500).map((key) => site.broker.room(room).publish(cards, { key, value })),
    );
}

async function open(
  context: BrowserContext,
  build: string,
  room: string,
  bytesMax?: number,
): Promise<Page> {
  const page = await site.visit(context, build);
  await call(page, 'open', room, bytesMax);
  return page;
}

/** Each of the `texts` stands for three writes, which must count once. */
async function expectShown(
  pages: readonly Page[],
  count: number,
  texts: readonly string[],
  unsent = 0,
): Promise<void> {
  const written = { votes: texts.length, title: texts.at(-1), messages: texts };
  for (const page of pages)
    await expect
      .poll(() => call(page, 'shown'))
      .toEqual({ count, ...written, pending: 3 * unsent, problems: [] });
}

async function expectRowsOfServer(page: Page, room: string): Promise<void> {
  const rows = await site.broker.room(room).read(cards);
  const offsets = rows
    .map(({ key, offset }) => `${key}@${offset}`)
    .sort()
    .join();
  await expect.poll(() => call(page, 'offsets')).toBe(offsets);
}

/** The session stores its copies. */
async function leave(page: Page): Promise<void> {
  await call(page, 'rooms.close');
  await page.close();
}

describe.each([
  ['earlier', 'present'],
  ['present', 'earlier'],
])('a profile that the %s build has begun', (one, other) => {
  it('opens whole in the other build, also beside a tab of its own, and sends each write once', async () => {
    const room = `small-${one}`;
    await fill(room, 3);
    await using context = await patientContext(browser);
    const first = await open(context, one, room);
    await call(first, 'write', 'a');
    await expectShown([first], 3, ['a']);
    await expectRowsOfServer(first, room);
    site.setOnline(false);
    await expect
      .poll(() => call(first, 'rooms.getSnapshot'))
      .toMatchObject({ connection: 'offline' });
    await call(first, 'write', 'b');
    await leave(first);

    const session = await open(context, other, room);
    await expectShown([session], 3, [...'ab'], 1);
    const front = await open(context, one, room);
    await call(front, 'write', 'c');
    await call(session, 'write', 'd');
    await expectShown([session, front], 3, [...'abcd'], 3);

    await session.close();
    const last = await open(context, other, room);
    await expectShown([front, last], 3, [...'abcd'], 3);
    site.setOnline(true);
    await call(last, 'rooms.resume');
    await call(last, 'write', 'e');
    await call(front, 'write', 'f');
    await site.broker.room(room).publish(cards, { key: 'k2', value: null });
    await expectShown([front, last], 2, [...'abcdef']);
    if (one === 'present') expect(await call(last, 'received')).toBe(0);

    await call(front, 'write', 'g');
    await front.close();
    await expectShown([last], 2, [...'abcdefg']);
    await expectRowsOfServer(last, room);
  });

  it('shows no part of a first load that the other build takes over, and keeps all of it', async () => {
    const room = `large-${one}`;
    await fill(room, MANY);
    await using context = await patientContext(browser);
    const half = (MANY * ROW_BYTES) / 2;
    const session = await open(context, one, room, half);
    await expect.poll(() => call(session, 'received')).toBeGreaterThan(half);
    // The earlier build stores only a whole load.
    if (one === 'present')
      await expect.poll(() => call(session, 'stored')).toBeGreaterThan(MANY / 10);
    // These rows are in the half that has arrived.
    await site.broker.room(room).publish(cards, { key: 'k2', value: null });
    const heir = await open(context, other, room);
    const front = await open(context, one, room);
    await call(heir, 'write', 'a');
    await call(front, 'write', 'b');
    // An heir of the present build has taken over already.
    await expect.poll(() => call(session, 'counts')).toEqual(one === 'present' ? [] : [MANY - 1]);

    await session.close();
    await expectShown([heir, front], MANY - 1, [...'ab']);
    for (const page of [heir, front]) {
      await expectRowsOfServer(page, room);
      expect(await call(page, 'counts')).toEqual([MANY - 1]);
    }

    site.setOnline(false);
    await leave(front);
    await leave(heir);
    const last = await open(context, one, room);
    await expectShown([last], MANY - 1, [...'ab']);
    await expectRowsOfServer(last, room);
    site.setOnline(true);
    await call(last, 'rooms.resume');
    await call(last, 'write', 'c');
    await expectShown([last], MANY - 1, [...'abc']);
    await expectRowsOfServer(last, room);
    expect(await call(last, 'received')).toBeLessThan(half / 10);
  });
});
