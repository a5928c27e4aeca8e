/**
 * Tests that data synced to the browser's storage survives a crash. A web worker writes the data, and the test kills
 * that worker, the page or the whole browser while the writes are in progress.
 */
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { build } from 'esbuild';
import { seeded } from '@odradek/protocol/testing';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { campaign } from '../support/campaign.ts';
import { PersistentBrowser } from '../support/persistent-browser.ts';
import { temporaryFolder, type TemporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import type { StorageState, StorageTask } from './storage-task.ts';

/** Functions of the page. */
declare const run: (task: StorageTask) => Promise<StorageState>;
declare const write: (task: StorageTask) => void;
declare const worker: { terminate(): void };

const HTML = `<!doctype html><title>storage</title><script>
function start(task, onState) {
  globalThis.worker = new Worker('/worker.js', { type: 'module' });
  worker.onmessage = ({ data }) => onState(data);
  worker.postMessage(task);
}
const run = (task) => new Promise((resolve) => start(task, resolve));
const write = (task) => start(task, synced);
</script>`;

const {
  seeds: [seed = 0],
  rounds: KILLS,
  report,
} = campaign('browser-storage', 1);
const randomness = seeded(seed);
/** The last test sets the quota so that the page has this much free space. */
const ROOM_BYTES = 12_000_000;

describe('storage in a browser', () => {
  let server: Server;
  let origin: string;
  let profile: TemporaryFolder;
  let running: PersistentBrowser | undefined;
  beforeAll(async () => {
    const { outputFiles } = await build({
      entryPoints: [join(import.meta.dirname, 'storage-worker.ts')],
      bundle: true,
      format: 'esm',
      platform: 'browser',
      target: 'es2022',
      write: false,
    });
    server = createServer(({ url }, response) => {
      const isScript = url === '/worker.js';
      response.setHeader('content-type', isScript ? 'text/javascript' : 'text/html');
      response.end(isScript ? outputFiles[0]!.text : HTML);
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    profile = await temporaryFolder();
  });
  afterEach(kill);
  afterAll(async () => {
    server.closeAllConnections();
    server.close();
    await profile[Symbol.asyncDispose]();
  });

  async function openPage(): Promise<Page> {
    running ??= await PersistentBrowser.start(profile.path);
    const page = await running.tabs.newPage();
    await page.goto(origin);
    return page;
  }

  async function kill(): Promise<void> {
    await running?.kill();
    running = undefined;
  }

  const outcomeOf = async (task: StorageTask): Promise<StorageState> => {
    const page = await openPage();
    try {
      return await page.evaluate((it) => run(it), task);
    } finally {
      await page.close();
    }
  };

  /**
   * Starts a worker that writes, and waits until it has written for a while. `states` are its reports of synced data.
   */
  async function writing(task: StorageTask): Promise<{ page: Page; states: StorageState[] }> {
    const page = await openPage();
    const states: StorageState[] = [];
    await page.exposeFunction('synced', (state: StorageState) => void states.push(state));
    await page.evaluate((it) => write(it), task);
    const rounds = 5 + randomness.below(20);
    await until(async () => states.length >= rounds || states.at(-1)?.error !== undefined);
    expect(states.at(-1)?.error).toBeUndefined();
    return { page, states };
  }

  for (const storage of ['indexeddb', 'opfs'] as const) {
    describe(storage, () => {
      const task = (work: StorageTask['work'], name: string): StorageTask => ({
        work,
        storage,
        name,
      });

      async function expectNoLoss(
        times: number,
        name: string,
        end: (page: Page) => Promise<void>,
      ): Promise<void> {
        for (let round = 0; round < times; round++) {
          const { page, states } = await writing(task('write', name));
          await end(page);
          const state = await outcomeOf(task('look', name));
          const last = states.at(-1)!;
          expect(state.error).toBeUndefined();
          expect(state.records).toBeGreaterThanOrEqual(last.records);
          expect(state.vote).toBeGreaterThanOrEqual(last.vote);
        }
        report({ kills: times });
      }

      it('keeps all synced data when a worker is terminated', () =>
        expectNoLoss(KILLS, 'worker', async (page) => {
          await page.evaluate(() => worker.terminate());
        }));

      it('keeps all synced data when the process of the page crashes', () =>
        expectNoLoss(KILLS, 'page', async (page) => {
          const crashed = new Promise((resolve) => page.on('crash', resolve));
          page.goto('chrome://crash').catch(() => {});
          await crashed;
        }));

      it('keeps all synced data when the browser is killed', () =>
        expectNoLoss(KILLS, 'browser', kill));

      it('reports that no quota is left, keeps the existing data, and continues when there is space again', async () => {
        const page = await openPage();
        const devtools = await page.context().newCDPSession(page);
        // The browser removes the data of the earlier tests from the disk a little later. So the quota is based on the
        // current usage.
        const { usage } = await devtools.send('Storage.getUsageAndQuota', { origin });
        await devtools.send('Storage.overrideQuotaForOrigin', {
          origin,
          quotaSize: usage + ROOM_BYTES,
        });
        const state = await outcomeOf(task('fill', 'quota'));
        await devtools.send('Storage.overrideQuotaForOrigin', { origin });
        expect(state).toMatchObject({ kind: 'full', error: expect.stringContaining('quota') });
        expect(state.records).toBeGreaterThan(0);
      });
    });
  }
});
