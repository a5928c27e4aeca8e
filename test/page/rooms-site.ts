/** A site with a room server, and the page rooms-app.js for each way to open rooms, bundled from an installed package. */
import { fileURLToPath } from 'node:url';
import type { BrowserContext, Page } from 'playwright-core';
import { startBroker } from '../../packages/node/src/entries/broker.ts';
import { defineApp, mutation, topic } from '../../packages/rooms/src/entry.ts';
import { bundleSite, serveSite } from '../../scripts/first-record/site.mjs';
import { until } from '../support/until.ts';
import { declareCards } from './cards.ts';

export const INSTALLED = fileURLToPath(new URL('../../.cache/reader', import.meta.url));
/** For the source of a page. `file` is relative to this folder. */
export const importPathOf = (file: string): string =>
  JSON.stringify(fileURLToPath(new URL(file, import.meta.url)));
const APP = importPathOf('rooms-app.js');

export const IMPORTS = ['app', 'bus'] as const;
export const SOURCES = {
  app: `import { install } from ${APP};
    import { openRooms, topic } from 'odradek/app';
    install(openRooms, topic);`,
  bus: `import { install } from ${APP};
    import { openBus, topic } from 'odradek/bus';
    install((options) => openBus({ rooms: '/bus', ...options }), topic);`,
};

export const { cards, vote, rename } = declareCards({ topic, mutation });

const appOf = (login: { readonly id: string }) =>
  defineApp({
    topics: [
      topic('messages', { keep: 'forever', partitions: 1 }),
      topic('tasks', { keep: 'latest', partitions: 1 }),
      cards,
    ],
    origins: ['http://127.0.0.1:*', 'http://laptop.test:*'],
    authenticate: () => ({ ...login }),
    rooms: {
      ':name': {
        read: () => true,
        write: { messages: () => true, tasks: () => true, cards: () => true },
        mutations: [vote, rename],
      },
    },
  });

export type RoomsSite = Awaited<ReturnType<typeof startRoomsSite>>;

/** @param pages - the folder with the package and the source, by the name of the page. It is served at /NAME/. */
export async function startRoomsSite(
  pages: Readonly<Record<string, readonly [folder: string, source: string]>>,
  dataDir?: string,
) {
  const files = new Map<string, string>();
  for (const [name, [folder, source]] of Object.entries(pages))
    for (const [path, text] of await bundleSite(folder, source)) files.set(`/${name}${path}`, text);
  const login = { id: 'ann' };
  const broker = await startBroker({ app: appOf(login), port: 0, ...(dataDir && { dataDir }) });
  const results: unknown[] = [];
  const site = await serveSite(files, (path) => {
    if (path === '/offline' || path === '/online') setOnline(path === '/online');
    if (path.startsWith('/result?')) results.push(JSON.parse(decodeURIComponent(path.slice(8))));
  });
  let detach: (() => void) | undefined = broker.attach(site.server);
  /** Concerns only the room server. */
  function setOnline(isOnline: boolean): void {
    if (!isOnline) detach?.();
    detach = isOnline ? (detach ?? broker.attach(site.server)) : undefined;
  }
  return {
    files: site,
    broker,
    /** Whom the server finds in every request. */
    login,
    setOnline,
    /** What the next page reports that runs by itself. */
    result: () => until(() => results.length > 0).then(() => results.shift()),
    stored: async (room: string): Promise<string> =>
      (await broker.room(room).read('messages')).map(({ value }) => value).join(),
    async visit(context: BrowserContext, name: string, origin = site.origin): Promise<Page> {
      const page = await context.newPage();
      await page.goto(`${origin}/${name}/`);
      return page;
    },
    async [Symbol.asyncDispose]() {
      await broker.stop();
      await site[Symbol.asyncDispose]();
    },
  };
}

/** Calls a function of rooms-app.js. */
export const call = <Result = unknown>(page: Page, name: string, ...values: unknown[]) =>
  page.evaluate<Result>(`app.${name}(...${JSON.stringify(values)})`);
