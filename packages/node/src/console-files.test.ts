import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { brotliCompressSync, brotliDecompressSync, gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createConsoleHandlers, type ConsoleHandlers } from './console-files.ts';
import type { HttpReply, HttpRequest } from './http.ts';

let folder: string;
let handlers: ConsoleHandlers;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'odradek-console-'));
  await mkdir(join(folder, 'console'));
  await writeFile(join(folder, 'index.html'), '<!doctype html>');
  await writeFile(join(folder, 'secret.js'), 'secret');
  await writeFile(join(folder, 'console/page-0A1B2C3D.js.br'), brotliCompressSync('run()'));
  await writeFile(join(folder, 'console/console.js'), 'export {}');
  handlers = createConsoleHandlers('plain', pathToFileURL(`${folder}/`));
});
afterAll(() => rm(folder, { recursive: true }));

const requestFor = (path: string, headers: HttpRequest['headers'] = {}): HttpRequest => ({
  socket: new Socket(),
  method: 'GET',
  path,
  query: new URLSearchParams(),
  headers,
});
const file = async (name: string, headers?: HttpRequest['headers']): Promise<HttpReply> =>
  handlers.file(requestFor(`/console/${name}`, headers));

describe('the files of the console', () => {
  it('include a page with a strict policy for browsers, and plain text for other clients', async () => {
    const page = await handlers.page(requestFor('/', { accept: 'text/html,*/*' }));
    expect(page.contentType).toBe('text/html; charset=utf-8');
    const policy = page.headers!['content-security-policy']!;
    expect(policy).toContain("default-src 'none'");
    expect(policy).toContain("require-trusted-types-for 'script'");
    expect(policy).not.toMatch(/unsafe-inline|'unsafe-eval'/);
    expect((await handlers.page(requestFor('/', { accept: '*/*' }))).body).toBe('plain\n');
  });

  it('are found when they appear after a failed request', async () => {
    expect((await file('late.js')).status).toBe(404);
    await writeFile(join(folder, 'console/late.js'), 'late()');
    expect((await file('late.js')).status).toBe(200);
  });

  it('include the source maps of the scripts', async () => {
    await writeFile(join(folder, 'console/page-0A1B2C3D.js.map.br'), brotliCompressSync('{}'));
    const { contentType, body } = await file('page-0A1B2C3D.js.map');
    expect([contentType, Buffer.from(body).toString()]).toEqual(['application/json', '{}']);
  });

  it('are sent compressed only to clients that accept the encoding', async () => {
    const plain = await file('page-0A1B2C3D.js');
    expect(Buffer.from(plain.body).toString()).toBe('run()');
    const packed = await file('page-0A1B2C3D.js', { 'accept-encoding': 'deflate, gzip' });
    expect(packed.headers).toMatchObject({ 'content-encoding': 'gzip' });
    expect(gunzipSync(packed.body).toString()).toBe('run()');
    const smallest = await file('page-0A1B2C3D.js', { 'accept-encoding': 'gzip, br' });
    expect(brotliDecompressSync(smallest.body).toString()).toBe('run()');
  });

  it('are cached for a year if their name has a hash, and revalidated otherwise', async () => {
    const kept = await file('page-0A1B2C3D.js');
    expect(kept.headers!['cache-control']).toBe('public, max-age=31536000, immutable');
    const { headers } = await file('console.js');
    expect(headers!['cache-control']).toBe('no-cache');
    const again = await file('console.js', { 'if-none-match': headers!['etag'] });
    expect(again).toMatchObject({ status: 304, body: '' });
  });

  it.each(['../secret.js', '..%2fsecret.js', 'page-0A1B2C3D.js.gz', 'none.js', '', 'a/b.js'])(
    'do not include %j',
    async (name) => {
      expect((await file(name)).status).toBe(404);
    },
  );

  it('are replaced by plain text if no console was built', async () => {
    const none = createConsoleHandlers('plain', pathToFileURL(`${folder}/none/`));
    expect((await none.page(requestFor('/', { accept: 'text/html' }))).body).toBe('plain\n');
  });
});
