/** Runs objects in workerd, with the R2 of Miniflare. `npm run setup` installs that. */
import { createRequire } from 'node:module';
import { blobStoreContract } from '@odradek/storage/blobs/contract';
import { connect } from 'odradek';
import { file as fileOf, readFile } from 'odradek/files';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { bundleWorker } from '../../edge/bundle-worker.ts';
import { MIB, bodyOf, fileKeyOf } from '../serving/samples.ts';
import { ROOM, newPhoto, visitorOf, type Photo } from './visitor.ts';

const SOON = { timeout: 60_000, interval: 100 };

let miniflare: { readonly ready: Promise<URL>; dispose(): Promise<void> };
let origin: string;

beforeAll(async () => {
  const { Miniflare, convertV4MiniflareOptions } = createRequire(import.meta.url)(
    '../../../.cache/miniflare/node_modules/miniflare',
  );
  const contents = await bundleWorker(new URL('r2-worker.js', import.meta.url));
  miniflare = new Miniflare(
    convertV4MiniflareOptions({
      host: '127.0.0.1',
      // Otherwise it asks Cloudflare for the fields of `request.cf`.
      cf: false,
      telemetry: { enabled: false },
      modules: [{ type: 'ESModule', path: 'worker.js', contents }],
      compatibilityDate: '2026-04-26',
      durableObjects: { TENANTS: { className: 'Tenant', useSQLite: true } },
      r2Buckets: ['FILES', ...blobStoreContract.map((_, at) => `EMPTY_${at}`)],
    }),
  );
  origin = (await miniflare.ready).origin;
});
afterAll(() => miniflare?.dispose());

const ask = async (path: string): Promise<unknown> => (await fetch(`${origin}/${path}`)).json();
const visitorAt = (tenant: string) => visitorOf(origin, ROOM, { 'x-tenant': tenant });

for (const [at, { name }] of blobStoreContract.entries())
  it(`R2 ${name}`, async () => expect(await ask(`contract/${at}`)).toBe('done'));

it('each object stores, serves and erases its own files', async () => {
  const first = visitorAt('first');
  const second = visitorAt('second');
  const photo = await first.add(5e6);
  expect(await first.download(photo)).toBe('same');
  await second.refer(photo);
  expect(await second.download(photo)).toBe(409);
  expect(await second.upload(photo, 0, 100)).toBe(204);
  expect(await second.upload(photo, 100)).toBe(204);
  await ask('delete/first');
  expect(await ask('keys/first')).toEqual([expect.stringMatching(/\/gone$/)]);
  expect(await second.download(photo)).toBe('same');
});

it('an object sleeps while a client shows a pending file, and wakes for the upload and the collector', async () => {
  const visitor = visitorAt('hasty');
  const asleep = () => expect.poll(() => ask('isAsleep/hasty'), SOON).toBe(true);
  const kept = newPhoto(1000);
  await visitor.refer(kept);
  const rooms = `${origin.replace('http', 'ws')}/bus`;
  await using client = await connect({ rooms, headers: { 'x-tenant': 'hasty' } });
  const shown = fileOf(client.room(ROOM), kept.file);
  onTestFinished(shown.subscribe(() => {}));
  await expect.poll(() => shown.getSnapshot().state, SOON).toBe('pending');
  await asleep();
  expect(await visitor.upload(kept)).toBe(204);
  await expect.poll(() => shown.getSnapshot().state, SOON).toBe('ready');
  expect(await (await readFile(client.room(ROOM), kept.file)).text()).toBe(String(kept.bytes));

  const keys = await ask('keys/hasty');
  await visitor.dropReference(await visitor.add());
  await asleep();
  await expect.poll(() => ask('keys/hasty'), SOON).toEqual(keys);
  expect(await visitor.download(kept)).toBe('same');
});

it('an object without a bucket says so', async () => {
  expect(await ask('delete/forgetful')).toContain('the object needs a bucket');
});

const TENANT = { 'x-tenant': 'streams' };

const pathOf = (route: string, { file }: Photo): string => `${route}/${ROOM}/${fileKeyOf(file)}`;
const send = (path: string, headers = {}, init = {}): Promise<Response> =>
  fetch(`${origin}/bus/files/${path}`, { ...init, headers: { ...TENANT, ...headers } });

it('goes on with a cut upload, serves a range for a ticket, and lets go of cancelled downloads', async () => {
  const visitor = visitorOf(origin, ROOM, TENANT);
  const photo = newPhoto(13 * MIB);
  await visitor.refer(photo);
  const tus = { 'tus-resumable': '1.0.0', 'content-type': 'application/offset+octet-stream' };
  const cutter = new AbortController();
  const body = bodyOf(photo.bytes.subarray(0, 5 * MIB), 'silence');
  const init = { method: 'PATCH', body, duplex: 'half', signal: cutter.signal };
  const cut = send(pathOf('uploads', photo), { ...tus, 'upload-offset': '0' }, init);
  await expect.poll(async () => (await fetch(`${origin}/keys/streams`)).text()).toContain('part-');
  cutter.abort();
  await expect(cut).rejects.toThrow('aborted');
  const head = await send(pathOf('uploads', photo), tus, { method: 'HEAD' });
  const offset = Number(head.headers.get('upload-offset'));
  expect(offset).toBeGreaterThanOrEqual(4 * MIB);
  // workerd closes the connection if a body stays unread, which can break this request or the next.
  expect(await visitor.upload(photo, 0, 0)).toBe(409);
  expect(await visitor.upload(photo, offset)).toBe(204);

  const files = [{ room: ROOM, key: fileKeyOf(photo.file), wantsTicket: true }];
  const status = await send(
    'status',
    { 'odradek-user': 'ann' },
    { method: 'POST', body: JSON.stringify({ files }) },
  );
  const [ticket] = /odt1[^"]+/.exec(await status.text())!;
  const range = await send(`${pathOf('content', photo)}?ticket=${ticket}`, { range: 'bytes=0-3' });
  expect([range.status, range.headers.get('content-length'), await range.text()]).toEqual([
    206,
    '4',
    'odf1',
  ]);

  // A user has 16 turns.
  for (let count = 0; count < 17; count++) {
    const response = await send(pathOf('content', photo));
    expect(response.status).toBe(200);
    await response.body!.cancel();
  }
  expect(await visitor.download(photo)).toBe('same');
});
