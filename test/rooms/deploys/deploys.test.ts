/** An app's server from the built package: replaced while pages write, run in several workers, and started on a full disk. */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ROOT } from '../../installations/installation.ts';
import { COMMAND } from '../../readme/run-block.ts';
import { freePort } from '../../support/free-port.ts';
import { smallDisk } from '../../support/small-disk.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { until } from '../../support/until.ts';
import { HandMadePage } from '../hosting/hand-made-page.ts';
import { spawnAppServer, type AppServer, type ServerTask } from './app-server.ts';
import { deploy } from './deploy.ts';

const ROOM = 'room/1';
const IMPATIENT = { 'odradek.handover.timeout.ms': 200 };

const spawnServer = (task: Omit<ServerTask, 'packages'>): AppServer =>
  spawnAppServer(ROOT, { packages: COMMAND, ...task });

async function pageAt(port: number): Promise<HandMadePage> {
  const page = await HandMadePage.open(`ws://127.0.0.1:${port}/bus`);
  expect(await page.hello({ token: 'ann' })).toMatchObject({ type: 'welcome' });
  await page.join(ROOM);
  return page;
}

describe('a deploy', () => {
  it('loses none of the writes of 20 pages', async () => {
    await using folder = await temporaryFolder();
    const task = { packages: COMMAND, webPort: await freePort(), dataDir: folder.path };
    const { written } = await deploy({
      ...task,
      root: ROOT,
      pages: 20,
      intervalMs: 100,
      writes: 2,
    });
    expect(written).toBeGreaterThanOrEqual(80);
  });

  it('fails with its cause alone if the old process stays, whose pages learn at its end when to return', async () => {
    await using folder = await temporaryFolder();
    const task = { webPort: await freePort(), dataDir: folder.path };
    await using old = spawnServer(task);
    await old.listening();
    using page = await pageAt(task.webPort);
    await using next = spawnServer({ ...task, config: IMPATIENT });
    expect(await next.exited).toBe(1);
    expect(next.log()).toMatch(
      /VolumeError: .* is in use by process \d+, which has not stopped within 0.2 s/,
    );
    expect(next.log().length).toBeLessThan(3000);
    expect(await page.write(ROOM, 'messages', { value: 1 })).toMatchObject({ type: 'written' });
    await old.stop();
    expect(await page.next(['bye'])).toMatchObject({ errorName: 'Unavailable', returnMs: 1000 });
  });
});

describe('two workers of node:cluster', () => {
  it.each([
    ['one folder', true, 'is in use by process'],
    ['data of their own', false, 'is served from other data by another worker'],
  ])('with brokers and %s: one stops with the remedy', async (_, hasFolder, cause) => {
    await using folder = await temporaryFolder();
    const webPort = await freePort();
    const dataDir = hasFolder ? { dataDir: folder.path } : {};
    await using server = spawnServer({
      webPort,
      workers: 'brokers',
      config: IMPATIENT,
      ...dataDir,
    });
    await until(
      () =>
        server.printed.some(({ exitCode }) => exitCode === 1) &&
        server.printed.some((it) => it.brokers),
    );
    await until(() => new RegExp(`Error: .*${cause}.*call startGateway`).test(server.log()));
    const addresses = server.printed.flatMap(({ brokers }) => brokers ?? []);
    expect(new Set(addresses).size).toBe(hasFolder ? 1 : 2);
    using page = await pageAt(webPort);
    expect(await page.write(ROOM, 'messages', { value: 1 })).toMatchObject({ type: 'written' });
  });

  it('with gateways share the rooms of one folder', async () => {
    await using folder = await temporaryFolder();
    const webPort = await freePort();
    await using server = spawnServer({ webPort, workers: 'gateways', dataDir: folder.path });
    await until(() => server.printed.length === 2);
    // The primary gives the connections to its workers in turn.
    using ann = await pageAt(webPort);
    using other = await pageAt(webPort);
    const seen = await other.follow(ROOM, 'messages');
    await ann.write(ROOM, 'messages', { value: 'hello' });
    await other.until(() => seen.length === 1);
    expect(server.printed.filter((it) => 'exitCode' in it)).toEqual([]);
  });
});

it('a start on a full disk serves readers, and holds writes back until there is room', async () => {
  await using disk = await smallDisk(24 * 2 ** 20);
  const task = { webPort: await freePort(), dataDir: join(disk.path, 'data') };
  const storedValues = async (): Promise<unknown[]> => {
    using reader = await pageAt(task.webPort);
    const seen = await reader.follow(ROOM, 'messages');
    await reader.until(() => seen.length > 0);
    return seen.map(({ value }) => value);
  };
  await using first = spawnServer(task);
  await first.listening();
  using early = await pageAt(task.webPort);
  await early.write(ROOM, 'messages', { value: 'before' });
  await until(
    async () =>
      (await stat(join(task.dataDir, '~derived/reserve')).catch(() => {}))?.size === 2 ** 20,
  );
  await first.stop('SIGKILL');

  await disk.fill();
  await using second = spawnServer(task);
  await second.listening();
  expect(await storedValues()).toEqual(['before']);
  expect(await second.stop()).toBe(0);

  await disk.freeSpace();
  await disk.fill();
  await using third = spawnServer(task);
  await third.listening();
  expect(third.log()).toContain('is full, so records can be read but not written');
  using writer = await pageAt(task.webPort);
  const written = writer.write(ROOM, 'messages', { value: 'after' });
  expect(await storedValues()).toEqual(['before']);
  await disk.freeSpace();
  expect(await written).toMatchObject({ type: 'written' });
  expect(third.log()).toContain('has room again');
});
