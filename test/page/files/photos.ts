/** Photos are attached offline, and reach a second user across a reload, cuts of the link and a killed server. */
import { symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { connect } from '../../../packages/node/src/entries/index.ts';
import { bundleSite, serveSite } from '../../../scripts/first-record/site.mjs';
import { BrokerProcess } from '../../support/broker-process.ts';
import { freePort } from '../../support/free-port.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { until } from '../../support/until.ts';
import { INSTALLED, importPathOf } from '../rooms-site.ts';
import { startLink } from './link.ts';

const PHOTO_BYTES = 3_000_000;
const APP = `import { defineApp, topic } from 'odradek/rooms';
  export default defineApp({
    topics: [topic('messages', { keep: 'forever', partitions: 1, files: ['photo'] })],
    origins: ['http://127.0.0.1:*'],
    authenticate: (_, { token }) => token && { id: token },
    rooms: { album: { read: () => true, write: { messages: () => true } } },
  });`;

/** After a 'stall' the page itself must notice that its request gets no answer. */
export type Fault = 'cut' | 'kill' | 'stall';

export async function sendPhotos(
  openPage: (url: string) => Promise<AsyncDisposable>,
  count: number,
  faults: readonly Fault[],
) {
  await using folder = await temporaryFolder();
  await symlink(join(INSTALLED, 'node_modules'), join(folder.path, 'node_modules'), 'junction');
  await writeFile(join(folder.path, 'app.mjs'), APP);
  const options = {
    dataDirectory: join(folder.path, 'data'),
    httpPort: await freePort(),
    flags: ['--app', join(folder.path, 'app.mjs')],
  };
  let server = await BrokerProcess.start(options);
  await using _server = { [Symbol.asyncDispose]: () => server[Symbol.asyncDispose]() };
  await using link = await startLink(options.httpPort);
  link.isUp = false;
  const bundled = await bundleSite(
    INSTALLED,
    `import { openRooms } from 'odradek/app';
    import { attach, readFile, uploads } from 'odradek/files';
    import { run } from ${importPathOf('files/photos-app.js')};
    run({ openRooms, attach, readFile, uploads }, ${JSON.stringify({ url: link.url, count, size: PHOTO_BYTES })});`,
  );
  const pages = new Map(bundled);
  const steps = new Map<string, unknown>();
  await using site = await serveSite(pages, (path) => {
    if (path.startsWith('/step?'))
      steps.set(...(JSON.parse(decodeURIComponent(path.slice(6))) as [string, unknown]));
  });
  async function step(name: string): Promise<unknown> {
    await until(() => steps.has(name) || steps.has('error'));
    expect(steps.get('error')).toBeUndefined();
    return steps.get(name);
  }
  async function stallAt(bytes: number): Promise<void> {
    void link.stallAt(bytes).then(() => steps.set(`stalled ${bytes}`, true));
    await step(`stalled ${bytes}`);
  }

  await using _page = await openPage(`${site.origin}/`);
  expect(await step('attached')).toHaveLength(count);
  expect(await step('reloaded')).toBe(true);
  link.isUp = true;
  await stallAt(PHOTO_BYTES / 5);
  pages.set('/uploading', 'yes');
  expect(await textsAt(options.httpPort)).toEqual(['offline', 'meanwhile']);
  const bytesBeforeText = link.sentBytes;
  expect(bytesBeforeText).toBeLessThan(PHOTO_BYTES);
  link.cut();

  const bytes = count * PHOTO_BYTES;
  for (const [at, fault] of faults.entries()) {
    await stallAt((bytes * (at + 1)) / (faults.length + 1));
    if (fault === 'cut') link.cut();
    if (fault !== 'kill') continue;
    await server.kill('SIGKILL');
    server = await BrokerProcess.start(options);
  }
  expect(await step('uploaded')).toEqual({ isErased: true });
  expect(await step('read')).toEqual(steps.get('attached'));
  expect(link.sentBytes).toBeGreaterThan(bytes);
  return { bytes, sentBytes: link.sentBytes, bytesBeforeText };
}

/** The first two texts that the second user gets. */
async function textsAt(port: number): Promise<string[]> {
  await using bob = await connect({
    rooms: `ws://127.0.0.1:${port}/bus`,
    credentials: async () => 'bob',
  });
  const texts: string[] = [];
  for await (const { value } of bob
    .room('album')
    .follow<{ text?: string }>('messages', { from: 'earliest' }))
    if (value.text && texts.push(value.text) === 2) break;
  return texts;
}
