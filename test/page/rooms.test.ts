/** Tests pages with rooms that are bundled from the built package: their weight, and the places where they must start. */
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import type { Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import {
  FIRST_MESSAGE_KIB,
  WHOLE_PAGE_KIB,
  firstRecordSite,
  measureFirstRecord,
  startRoomServer,
} from '../../scripts/first-record/measure.mjs';
import { bundleSite } from '../../scripts/first-record/site.mjs';
import { storedData, unpack, type StoredFiles } from '../compatibility/stored-data.ts';
import { INSECURE_HOST, sharedChromium } from '../support/shared-chromium.ts';
import { OTHER_BROWSERS } from '../support/other-browsers.ts';
import { patientContext } from '../support/patient-context.ts';
import { PersistentBrowser } from '../support/persistent-browser.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { IMPORTS, INSTALLED, SOURCES, call, startRoomsSite, type RoomsSite } from './rooms-site.ts';

const STRICT = "default-src 'self'; require-trusted-types-for 'script'";
const VOLATILE = {
  isDurable: false,
  problems: [expect.stringContaining('writes do not survive a reload')],
};
const STORY = {
  leaders: 1,
  pending: 1,
  isDurable: true,
  signedOut: { isErased: true },
  problems: [],
};
const textOf = (file: string): string => readFileSync(new URL(file, import.meta.url), 'utf8');

const RESTORE = `${textOf('../compatibility/browser-storage.js')} app.restoreStorage = restoreStorage;`;

/** `make-first-data.mjs rooms-in-page` says what it contains. */
interface Profile {
  readonly storage: string;
  readonly server: StoredFiles;
}

const browser = sharedChromium();
let site: RoomsSite;
beforeAll(async () => {
  site = await startRoomsSite({
    app: [INSTALLED, SOURCES.app],
    bus: [INSTALLED, SOURCES.bus],
    late: [INSTALLED, textOf('late-bus-app.js')],
  });
});
afterEach(() => {
  site.setOnline(true);
  site.login.id = 'ann';
  Object.assign(site.files, { policy: '', isReachable: true });
});
afterAll(async () => {
  await browser.close();
  await site[Symbol.asyncDispose]();
});

const shown = (page: Page) => expect.poll(() => call(page, 'shown'));
const status = (page: Page) => expect.poll(() => call(page, 'status'));

/** Works online, says that nothing is stored, and never sends Ann's writes as Bob. */
async function expectVolatile(page: Page, room: string): Promise<void> {
  site.login.id = 'ann';
  await call(page, 'open', 'ann', room);
  await call(page, 'publish', 'online');
  await shown(page).toBe('online');
  await status(page).toMatchObject(VOLATILE);

  site.setOnline(false);
  await status(page).toMatchObject({ connection: 'offline' });
  await call(page, 'publish', 'of ann');
  expect(await call(page, 'signOut')).toEqual({ name: 'UnsentRecords', count: 1 });
  site.login.id = 'bob';
  site.setOnline(true);
  await call(page, 'opened.resume');
  await status(page).toMatchObject({ closed: 'otherUser' });
  await shown(page).toBe('');

  await call(page, 'open', 'bob', room);
  await call(page, 'publish', 'of bob');
  await shown(page).toBe('online,of bob');
  expect(await site.stored(room)).toBe('online,of bob');
  expect(await call(page, 'problems')).toEqual([]);
}

async function reloadWithFullStorage(page: Page): Promise<void> {
  // Chromium grants space in advance, so a lower quota does not reach a database that was in use.
  await page.addInitScript(`IDBObjectStore.prototype.put = new Proxy(IDBObjectStore.prototype.put, {
    apply(put, store, values) {
      if (store.name === 'tables') throw new DOMException('full', 'QuotaExceededError');
      return put.apply(store, values);
    },
  })`);
  await page.reload();
}

async function expectSignOut(page: Page): Promise<void> {
  await call(page, 'opened.flush');
  expect(await call(page, 'signOut')).toEqual({ isErased: true });
  await status(page).toMatchObject({ closed: 'signedOut' });
  await shown(page).toBe('');
}

describe('the weight of a page with rooms', () => {
  it('is within the limits until the first message, without a worker', async () => {
    await using rooms = await startRoomServer(INSTALLED);
    for (const name of IMPORTS) {
      const files = await firstRecordSite(INSTALLED, name);
      const { bytes, workers } = await measureFirstRecord(browser, files, {
        rooms,
        encoding: 'gzip',
      });
      expect(bytes / 1024).toBeGreaterThan(10);
      expect(bytes / 1024).toBeLessThanOrEqual(FIRST_MESSAGE_KIB[name]);
      expect(workers).toBe(0);
    }
  });

  it.each(['app', 'queries', 'tables'] as const)(
    'is within the limit with all files: %s',
    async (name) => {
      const texts = [...(await firstRecordSite(INSTALLED, name)).values()];
      const bytes = texts.reduce((sum, text) => sum + gzipSync(text, { level: 9 }).length, 0);
      expect(bytes / 1024).toBeLessThanOrEqual(WHOLE_PAGE_KIB[name]);
    },
  );

  it('has the code of relations, text search and totals only if it imports them', async () => {
    const TEXTS = {
      children: 'children need a `limit`',
      hasChild: 'relationsPerFilter',
      words: 'the lists of a search may have',
      totals: 'takes a field, and',
    };
    async function partsWith(name: string): Promise<string[]> {
      const source = `export { count, mutation, openRooms, query, table, topic, ${name} } from 'odradek/app';`;
      const code = [...(await bundleSite(INSTALLED, source)).values()].join();
      return Object.entries(TEXTS).flatMap(([part, text]) => (code.includes(text) ? part : []));
    }
    expect(await partsWith('refuse')).toEqual([]);
    expect(await partsWith('hasChild')).toEqual(['children', 'hasChild']);
    for (const name of ['children', 'words', 'totals'])
      expect(await partsWith(name)).toEqual([name]);
  });

  it('has the code of files only if it imports a function or the hook for them', async () => {
    const TEXTS = ['Tus-Resumable', 'open bodies', 'fileJob', 'odradek-user'];
    async function textsWith(more: string): Promise<string[]> {
      const source = `export { isFileRef, openRooms } from 'odradek/app'; export { useRows } from 'odradek/react'; ${more}`;
      const code = [...(await bundleSite(INSTALLED, source)).values()].join();
      return TEXTS.filter((text) => code.includes(text));
    }
    expect(await textsWith('')).toEqual([]);
    expect(await textsWith("export { attach } from 'odradek/files';")).toEqual(TEXTS);
    expect(await textsWith("export { useFile } from 'odradek/react';")).toEqual(TEXTS);
  });

  it("includes neither the broker nor Kafka's client, also beside React and Yjs", async () => {
    const OF_BROKER = ['new Worker', 'odradekModules'];
    const OF_CLIENT = ['ApiVersions', 'ListOffsets'];
    const marksIn = async (source: string): Promise<string[]> => {
      const code = [...(await bundleSite(INSTALLED, source)).values()].join();
      return [...OF_BROKER, ...OF_CLIENT].filter((mark) => code.includes(mark));
    };
    const exported = (...names: string[]): string =>
      names.map((name, at) => `export * as _${at} from 'odradek/${name}';`).join('');
    expect(await marksIn(exported('bus'))).toEqual([...OF_BROKER, ...OF_CLIENT]);
    expect(await marksIn(exported('app', 'react', 'yjs'))).toEqual([]);
    // These also work on topics, and so bring a part of the client.
    expect(await marksIn(exported('app', 'state', 'tanstack-db', 'xstate'))).toEqual(OF_CLIENT);
  });
});

describe.each(IMPORTS)('a page with odradek/%s', (name) => {
  it('has two tabs, a takeover, and offline writes across a reload, under a strict policy', async () => {
    site.files.policy = STRICT;
    await using context = await patientContext(browser);
    await (await context.newPage()).goto(`${site.files.origin}/${name}/#story/${name}`);
    expect(await site.result()).toEqual(STORY);
    expect(await site.stored(name)).toBe('one,two,three,four');
  });

  if (process.env['TEST_BROWSERS'] === 'all')
    it.each(Object.keys(OTHER_BROWSERS))('does the same in %s', async (other) => {
      site.files.policy = STRICT;
      await using _ = await OTHER_BROWSERS[other]!(
        `${site.files.origin}/${name}/#story/${name}${other}`,
      );
      expect(await site.result()).toEqual(STORY);
      expect(await site.stored(name + other)).toBe('one,two,three,four');
    });

  it('opens a profile of e8f260b7 offline, and then sends its unsent writes', async () => {
    const { storage, server } = await storedData<Profile>('rooms-in-page-e8f260b7');
    await using folder = await temporaryFolder();
    await unpack(server, folder.path);
    await using own = await startRoomsSite(
      { page: [INSTALLED, SOURCES[name] + RESTORE] },
      folder.path,
    );
    own.setOnline(false);
    await using context = await patientContext(browser);
    const page = await own.visit(context, 'page');
    await call(page, 'restoreStorage', storage);
    await call(page, 'open', 'ann', 'earlier');
    await shown(page).toBe('sent,unsent 1?,unsent 2?');
    await status(page).toMatchObject({ pending: 3, isDurable: true, problems: [] });
    own.setOnline(true);
    await call(page, 'opened.resume');
    await call(page, 'opened.flush');
    await shown(page).toBe('sent,unsent 1,unsent 2');
    expect(await own.stored('earlier')).toBe('sent,unsent 1,unsent 2');
    expect(await own.broker.room('earlier').read('tasks')).toMatchObject([{ key: 'a', value: 1 }]);
    if (name === 'bus') expect(await call(page, 'firstOf', 'drafts')).toBe('a draft');
    expect(await call(page, 'signOut')).toEqual({ isErased: true });
  });

  it('works online on a plain-http address', async () => {
    await using context = await patientContext(browser);
    const page = await site.visit(
      context,
      name,
      site.files.origin.replace('127.0.0.1', INSECURE_HOST),
    );
    expect(await page.evaluate('isSecureContext')).toBe(false);
    await expectVolatile(page, `http-${name}`);
    await expectSignOut(page);
  });

  it('works online with a full storage', async () => {
    await using context = await patientContext(browser);
    const page = await site.visit(context, name);
    const devtools = await context.newCDPSession(page);
    await devtools.send('Storage.overrideQuotaForOrigin', {
      origin: site.files.origin,
      quotaSize: 1,
    });
    await expectVolatile(page, `full-${name}`);
    // A sign-out that cannot be recorded must not claim that the data of earlier visits is deleted.
    await call(page, 'opened.flush');
    expect(await call(page, 'signOut')).toMatchObject({ name: 'HostedBrokerError' });
  });

  it('does not sign out silently if the storage was full at the start, and has unsent writes', async () => {
    await using context = await patientContext(browser);
    const page = await site.visit(context, name);
    site.setOnline(false);
    await call(page, 'open', 'ann', `unsent-${name}`);
    await call(page, 'publish', 'unsent');
    await reloadWithFullStorage(page);
    await call(page, 'open', 'ann', `unsent-${name}`);
    await status(page).toMatchObject(VOLATILE);
    expect(await call(page, 'signOut')).toEqual({ name: 'UnsentRecords', count: 1 });
  });

  it('tells that it has not checked the kept writes of a storage that was full at the start', async () => {
    await using context = await patientContext(browser);
    const page = await site.visit(context, name);
    await call(page, 'open', 'ann', `unchecked-${name}`);
    await call(page, 'publish', 'kept');
    await call(page, 'opened.flush');
    await reloadWithFullStorage(page);
    await call(page, 'open', 'ann', `unchecked-${name}`);
    await status(page).toMatchObject(VOLATILE);
    expect(await call(page, 'signOut')).toEqual({ isErased: true, unchecked: 1 });
  });
});

it('works online with both imports if the user has forbidden sites to store data', async () => {
  await using profile = await temporaryFolder();
  await using forbidding = await PersistentBrowser.start(profile.path, {
    profile: { default_content_setting_values: { cookies: 2 } },
  });
  for (const name of IMPORTS) {
    const page = await site.visit(forbidding.tabs, name);
    await expect(page.evaluate('localStorage')).rejects.toThrow('SecurityError');
    await expectVolatile(page, `forbidden-${name}`);
    await expectSignOut(page);
  }
});

describe('a bus whose only server is a room server', () => {
  const EVERYTHING = {
    ...{ producer: 'idle', offsets: [0, 1, 2, 3], consumed: [0, { n: 1 }, 2, null] },
    ...{ second: ['k', ['a']], batch: 1, queued: [0], made: 2, brokers: 1, polled: 0 },
    ...{ heard: 'hello', sum: 5, notes: ['a'], signedOut: { isErased: true } },
  };

  it('has every feature right after it was opened, keeps the order of calls, and warns once of each mistake', async () => {
    await using context = await patientContext(browser);
    const page = await site.visit(context, 'late');
    expect(await page.evaluate('late.useAtOnce()')).toEqual(EVERYTHING);
    expect(await page.evaluate('late.closeAtOnce()')).toEqual({
      ...{ later: 'ClientClosed', kept: [1, 2], signedOut: { isErased: true } },
      ...{ afterSignOut: 'ClientClosed', offset: 0 },
    });
    expect(await page.evaluate('late.warnings')).toEqual([]);
    await page.evaluate('late.sendTopicOfApp().then(late.openWithAddress)');
    expect(await page.evaluate('late.warnings')).toEqual([
      expect.stringContaining('keep messages in this browser'),
      expect.stringContaining("`upstream` speaks Kafka's protocol"),
    ]);
    expect(await page.evaluate('late.problems')).toEqual([]);
  });

  it('has every feature offline, after it has downloaded the rest by itself', async () => {
    await using context = await patientContext(browser);
    const page = await site.visit(context, 'late');
    const { requests } = site.files;
    await page.evaluate('late.open()');
    const opened = requests.length;
    await until(() => requests.length > opened + 10);
    await page.evaluate('late.preload()');
    expect(page.workers()).toEqual([]);
    site.files.isReachable = false;
    site.setOnline(false);
    expect(await page.evaluate('late.useAtOnce()')).toEqual(EVERYTHING);
  });
});
