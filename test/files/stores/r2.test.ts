/** Runs objects in workerd, with the R2 of Miniflare. `npm run setup` installs that. */
import { createRequire } from 'node:module';
import { blobStoreContract } from '@odradek/storage/blobs/contract';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { bundleWorker } from '../../edge/bundle-worker.ts';
import { ROOM, visitorOf } from './visitor.ts';

let miniflare: { readonly ready: Promise<URL>; dispose(): Promise<void> };
let origin: string;

beforeAll(async () => {
  const { Miniflare } = createRequire(import.meta.url)(
    '../../../.cache/miniflare/node_modules/miniflare',
  );
  const contents = await bundleWorker(new URL('r2-worker.js', import.meta.url));
  miniflare = new Miniflare({
    host: '127.0.0.1',
    // Otherwise it asks Cloudflare for the fields of `request.cf`.
    cf: false,
    telemetry: { enabled: false },
    modules: [{ type: 'ESModule', path: 'worker.js', contents }],
    compatibilityDate: '2026-04-26',
    durableObjects: { TENANTS: { className: 'Tenant', useSQLite: true } },
    r2Buckets: ['FILES', ...blobStoreContract.map((_, at) => `EMPTY_${at}`)],
  });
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

it('an object wakes by itself to collect an unused file', async () => {
  const visitor = visitorAt('hasty');
  const kept = await visitor.add();
  const keys = await ask('keys/hasty');
  await visitor.dropReference(await visitor.add());
  await expect.poll(() => ask('keys/hasty'), { timeout: 60_000, interval: 200 }).toEqual(keys);
  expect(await visitor.download(kept)).toBe('same');
});

it('an object without a bucket says so', async () => {
  expect(await ask('delete/forgetful')).toContain('the object needs a bucket');
});
