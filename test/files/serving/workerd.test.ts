/** Tests what depends on the streams of Cloudflare's runtime. */
import { createRequire } from 'node:module';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { bundleWorker } from '../../edge/bundle-worker.ts';
import { ROOM, newPhoto, visitorOf, type Photo } from '../stores/visitor.ts';
import { MIB, bodyOf, fileKeyOf } from './samples.ts';

const TENANT = { 'x-tenant': 'first' };

let miniflare: { readonly ready: Promise<URL>; dispose(): Promise<void> };
let origin: string;

beforeAll(async () => {
  const { Miniflare } = createRequire(import.meta.url)(
    '../../../.cache/miniflare/node_modules/miniflare',
  );
  const contents = await bundleWorker(new URL('../stores/r2-worker.js', import.meta.url));
  miniflare = new Miniflare({
    host: '127.0.0.1',
    cf: false,
    telemetry: { enabled: false },
    modules: [{ type: 'ESModule', path: 'worker.js', contents }],
    compatibilityDate: '2026-04-26',
    durableObjects: { TENANTS: { className: 'Tenant', useSQLite: true } },
    r2Buckets: ['FILES'],
  });
  origin = (await miniflare.ready).origin;
});
afterAll(() => miniflare?.dispose());

const pathOf = (route: string, { file }: Photo): string => `${route}/${ROOM}/${fileKeyOf(file)}`;
const ask = (path: string, headers = {}, init = {}): Promise<Response> =>
  fetch(`${origin}/bus/files/${path}`, { ...init, headers: { ...TENANT, ...headers } });

it('goes on with a cut upload, serves a range for a ticket, and lets go of cancelled downloads', async () => {
  const visitor = visitorOf(origin, ROOM, TENANT);
  const photo = newPhoto(13 * MIB);
  await visitor.refer(photo);
  const tus = { 'tus-resumable': '1.0.0', 'content-type': 'application/offset+octet-stream' };
  const cutter = new AbortController();
  const body = bodyOf(photo.bytes.subarray(0, 5 * MIB), 'silence');
  const init = { method: 'PATCH', body, duplex: 'half', signal: cutter.signal };
  const cut = ask(pathOf('uploads', photo), { ...tus, 'upload-offset': '0' }, init);
  await expect.poll(async () => (await fetch(`${origin}/keys/first`)).text()).toContain('part-');
  cutter.abort();
  await expect(cut).rejects.toThrow('aborted');
  const head = await ask(pathOf('uploads', photo), tus, { method: 'HEAD' });
  const offset = Number(head.headers.get('upload-offset'));
  expect(offset).toBeGreaterThanOrEqual(4 * MIB);
  expect(await visitor.upload(photo, 0, 4 * MIB)).toBe(409);
  expect(await visitor.upload(photo, offset)).toBe(204);

  const files = [{ room: ROOM, key: fileKeyOf(photo.file), wantsTicket: true }];
  const status = await ask('status', {}, { method: 'POST', body: JSON.stringify({ files }) });
  const [ticket] = /odt1[^"]+/.exec(await status.text())!;
  const range = await ask(`${pathOf('content', photo)}?ticket=${ticket}`, { range: 'bytes=0-3' });
  expect([range.status, range.headers.get('content-length'), await range.text()]).toEqual([
    206,
    '4',
    'odf1',
  ]);

  // A user has 16 turns.
  for (let count = 0; count < 17; count++) {
    const response = await ask(pathOf('content', photo));
    expect(response.status).toBe(200);
    await response.body!.cancel();
  }
  expect(await visitor.download(photo)).toBe('same');
});
