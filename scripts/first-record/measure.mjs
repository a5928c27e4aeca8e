// Measures in Chromium what a page downloads until its first record is stored, or its first message of a room is shown,
// and how long that takes.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { bundleSite, serveSite } from './site.mjs';

/** The most that a page may download until then, in KiB with Brotli. */
export const FIRST_RECORD_KIB = 235;

/** The same until the first message of a room, with gzip. */
export const FIRST_MESSAGE_KIB = { app: 102, bus: 123 };

/** For all files that the bundler writes, with gzip. */
export const WHOLE_PAGE_KIB = { app: FIRST_MESSAGE_KIB.app, queries: 131, tables: 139 };

const STORED = '/stored';
const MESSAGE = `
  const room = opened.room('lobby/' + crypto.randomUUID());
  const messages = topic('messages');
  const timeline = room.timeline(messages);
  const shown = new Promise((resolve) => timeline.subscribe(() => timeline.getSnapshot().messages.some(({ offset }) => offset >= 0) && resolve()));
  await (await room.publish(messages, { value: 'hello' })).settled();
  await shown;`;
const QUERIES = `
  const room = (await openRooms({ name: 'first', user: 'ann' })).room('team/first');
  query(room, issues, { index: 'byTime', order: 'desc', limit: 50 }).subscribe(console.log);
  count(room, issues).subscribe(console.log);`;
const ISSUES = "const issues = topic('issues', { keep: 'latest', indexes: { byTime: ['time'] } });";
const PAGES = {
  record: [
    "import { openBus } from 'odradek/bus';",
    "const bus = await openBus({ name: 'first' }); await bus.send('events', { value: 'hello' });",
  ],
  app: [
    "import { openRooms, topic } from 'odradek/app';",
    `const opened = await openRooms({ name: 'first', user: 'ann' }); ${MESSAGE}`,
  ],
  queries: [
    "import { count, openRooms, query, topic } from 'odradek/app';",
    `${ISSUES} ${QUERIES}`,
  ],
  tables: [
    "import { count, mutation, openRooms, query, table, topic } from 'odradek/app';",
    `${ISSUES} const labels = table(issues, 'labels');
    const drop = mutation('drop', { topic: labels, args: 'json', run: (tx, key) => tx.delete(key) });
    ${QUERIES} await room.mutate(drop, 'old');`,
  ],
  bus: [
    "import { openBus, topic } from 'odradek/bus';",
    `const opened = await openBus({ name: 'first', user: 'ann', upstream: '/bus' }); ${MESSAGE}`,
  ],
};

/** Resolves to the files of a measured page. `folder` contains node_modules/odradek. */
export function firstRecordSite(folder, page = 'record') {
  const [imports, work] = PAGES[page];
  // The request is synchronous, so that the server gets it before every download that begins later.
  return bundleSite(
    folder,
    `${imports}
    globalThis.stored = (async () => {
      ${work}
      const ms = performance.now();
      const request = new XMLHttpRequest();
      request.open('GET', '${STORED}', false);
      request.send();
      return ms;
    })();`,
  );
}

/** Starts the room server for the pages `app` and `bus`, from the package in `folder`. */
export function startRoomServer(folder) {
  const installed = createRequire(join(folder, 'page.js'));
  const { defineApp, topic } = installed('odradek/rooms');
  const app = defineApp({
    topics: [topic('messages', { keep: 'forever', partitions: 1 })],
    authenticate: () => ({ id: 'ann' }),
    rooms: { 'lobby/:id': { read: () => true, write: { messages: () => true } } },
  });
  return installed('odradek/testing').startTestBroker({ app });
}

/**
 * Visits the page with empty storage and an empty cache. Resolves to `{ bytes, requests, ms, workers }`. `link` slows the
 * network down: `{ bitsPerSecond, latencyMs }`. `rooms` is a room server.
 */
export async function measureFirstRecord(
  browser,
  files,
  { link, rooms, policy = '', encoding = 'br' } = {},
) {
  const site = Object.assign(await serveSite(files), { policy, encoding });
  const detach = rooms?.attach(site.server);
  const context = await browser.newContext();
  try {
    const page = await context.newPage();
    let workers = 0;
    page.on('worker', () => (workers += 1));
    if (link !== undefined) {
      const devtools = await context.newCDPSession(page);
      await devtools.send('Network.enable');
      await devtools.send('Network.emulateNetworkConditions', {
        offline: false,
        latency: link.latencyMs,
        downloadThroughput: link.bitsPerSecond / 8,
        uploadThroughput: link.bitsPerSecond / 8,
      });
    }
    await page.goto(site.origin, { timeout: 0 });
    const ms = await page.evaluate('stored');
    const requests = site.requests.slice(
      0,
      site.requests.findIndex(({ path }) => path === STORED),
    );
    return { bytes: requests.reduce((sum, { bytes }) => sum + bytes, 0), requests, ms, workers };
  } finally {
    await context.close();
    detach?.();
    await site[Symbol.asyncDispose]();
  }
}
