/** Tests the routes of files on Node's server, and with `Request` and `Response`. */
import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { Upload } from 'tus-js-client';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ROOM, TUS, pathOf, posts, startFileSite, type FileSite } from './file-site.ts';
import { MIB, bodyOf, bytesIn, fileKeyOf, noise, referenceTo } from './samples.ts';

const large = noise(9 * MIB);
const digits = Buffer.from('0123456789');
const statusOf = async (response: Promise<Response>): Promise<number> => (await response).status;

describe.each(['a socket', 'fetch'] as const)('through %s', (through) => {
  let site: FileSite;
  beforeAll(async () => void (site = await startFileSite(through)));
  afterAll(() => site.broker.stop());

  it('takes over an upload from a silent connection', async () => {
    const file = await site.refer(large);
    const silent = site.patch(file, bodyOf(large.subarray(0, 5 * MIB), 'silence'));
    await expect.poll(() => [...site.blobs.objects.keys()].join()).toContain(file.id);
    expect(await statusOf(site.ask('bob', pathOf('content', file)))).toBe(409);
    const head = await site.ask('ann', pathOf('uploads', file), { method: 'HEAD', headers: TUS });
    const offset = Number(head.headers.get('upload-offset'));
    expect(offset).toBeGreaterThanOrEqual(4 * MIB);
    expect(await statusOf(silent)).toBe(503);
    expect(await statusOf(site.patch(file, large.subarray(offset), offset))).toBe(204);
    const response = await site.ask('bob', pathOf('content', file));
    expect(large.equals(Buffer.from(await response.arrayBuffer()))).toBe(true);
    expect(site.logger.problems).not.toMatch(/fail/);
  });

  it('gives out no damaged block, unless the reader checks the hash itself', async () => {
    const bytes = large.subarray(0, 2 * MIB + 10);
    const file = await site.store(bytes);
    const key = [...site.blobs.objects.keys()].find((it) => it.includes(`${file.id}/part-`))!;
    const stored = await bytesIn(await site.blobs.get(key));
    stored[MIB + 5]! ^= 1;
    await site.blobs.put(key, [stored]);
    async function get(range: string, query = ''): Promise<Buffer> {
      const headers = { range: `bytes=${range}` };
      const response = await site.ask('bob', pathOf('content', file) + query, { headers });
      if (!response.ok) throw new Error(await response.text());
      return Buffer.from(await response.arrayBuffer());
    }
    for (const range of [`${MIB + 5}-${MIB + 5}`, '0-'])
      await expect(get(range).then(({ length }) => length)).rejects.toThrow();
    expect(site.logger.problems).toContain('a stored file is damaged');
    const reading = (await site.room.readFile(file)).bytes();
    await expect(reading).rejects.toMatchObject({ problem: 'Damaged' });
    expect(await get('-5')).toEqual(bytes.subarray(-5));
    expect((await get('0-', '?unchecked')).length).toBe(bytes.length);
  });

  it('takes only the right bytes, from the owner, for a record', async () => {
    const { patch, refer } = site;
    const file = await refer(digits);
    expect(await statusOf(patch(file, digits, 0, 'bob'))).toBe(404);
    expect(await statusOf(patch(referenceTo(large), large))).toBe(404);
    expect(await statusOf(patch(await refer(digits, { type: 'application/zip' }), digits))).toBe(
      403,
    );
    expect(await statusOf(patch(await refer(digits, { size: 101 * MIB }), digits))).toBe(413);
    expect(await statusOf(patch(file, digits, -1))).toBe(400);
    expect(await statusOf(patch(file, digits, 1))).toBe(409);
    expect(await statusOf(patch(file, noise(11)))).toBe(413);
    expect(await statusOf(patch(file, noise(10)))).toBe(460);
    expect(await statusOf(site.ask('ann', pathOf('uploads', file), { method: 'HEAD' }))).toBe(412);
    const full = vi
      .spyOn(site.blobs, 'put')
      .mockRejectedValue(Object.assign(new Error('full'), { code: 'ENOSPC' }));
    expect(await statusOf(patch(file, digits)).finally(() => full.mockRestore())).toBe(507);
    expect(site.logger.problems).toContain('the store of files is full');
    expect(await statusOf(patch(file, digits))).toBe(204);
  });

  it('answers alike for a file that is missing, forbidden, or in another room', async () => {
    const file = await site.store(digits);
    const answers = [
      ['eve', pathOf('content', file)],
      ['bob', pathOf('content', referenceTo(digits))],
      ['bob', pathOf('content', file, 'team/2')],
      ['bob', pathOf('content', file, 'no such pattern')],
      ['bob', 'content/%00/nonsense'],
    ].map(async ([user, path]) => {
      const response = await site.ask(user!, path!);
      const headers = [...response.headers].filter(([name]) => name !== 'date');
      return `${response.status} ${headers.join()} ${await response.text()}`;
    });
    expect([...new Set(await Promise.all(answers))]).toEqual([expect.stringMatching(/^404/)]);
    expect(await statusOf(site.ask(null, pathOf('content', file)))).toBe(401);
    const headers = { 'odradek-user': 'ann' };
    expect(await statusOf(site.ask('bob', pathOf('content', file), { headers }))).toBe(401);
  });

  it('serves ranges, and confirms a copy only while the right lasts', async () => {
    const file = await site.store(digits);
    const etag = `"${file.hash}"`;
    const get = async (headers: Record<string, string>): Promise<string> => {
      const response = await site.ask('bob', pathOf('content', file), { headers });
      return `${response.status} ${response.headers.get('content-range')} ${await response.text()}`;
    };
    expect(await get({ range: 'bytes=2-4', 'if-range': etag })).toBe('206 bytes 2-4/10 234');
    expect(await get({ range: 'bytes=8-99' })).toBe('206 bytes 8-9/10 89');
    expect(await get({ range: 'bytes=-1' })).toBe('206 bytes 9-9/10 9');
    expect(await get({ range: 'bytes=-99' })).toBe('206 bytes 0-9/10 0123456789');
    expect(await get({ range: 'bytes=10-' })).toMatch('416 bytes */10');
    expect(await get({ range: 'bytes=0-1,4-5' })).toBe('200 null 0123456789');
    expect(await get({ range: 'bytes=2-', 'if-range': '"other"' })).toBe('200 null 0123456789');
    expect(await get({ 'if-none-match': etag })).toBe('304 null ');
    await site.room.publish(posts, { key: file.id, value: null });
    expect(await get({ 'if-none-match': etag })).toMatch(/^404/);
  });

  it('keeps a name as text, and makes a page a download', async () => {
    const file = await site.store(digits, { name: '../"ü"\r\nx: \u202E.html', type: 'text/html' });
    const { headers } = await site.ask('bob', pathOf('content', file), { method: 'HEAD' });
    expect(Object.fromEntries(headers)).toMatchObject({
      'content-disposition': expect.stringMatching(
        /^attachment; .*''\.\._%22%C3%BC%22__x%3A%20_\.html$/,
      ),
      'content-type': 'application/octet-stream',
      'content-length': '10',
      'content-security-policy': "sandbox; default-src 'none'",
      'x-content-type-options': 'nosniff',
      'cache-control': 'private, no-cache, no-transform',
    });
  });

  it('accepts a ticket for one file, for a while, and asks the rule each time', async () => {
    const file = await site.store(digits);
    const ticket = await site.ticketFor('cat', file);
    const get = (of = file, text = ticket): Promise<number> =>
      statusOf(site.ask(null, `${pathOf('content', of)}?ticket=${text}`));
    expect(
      ticket
        .split('.')
        .map((it) => Buffer.from(it, 'base64url'))
        .join(),
    ).not.toMatch('secret');
    expect(await get()).toBe(200);
    expect(await get(await site.store(digits))).toBe(401);
    expect(await get(file, ticket.slice(0, -4))).toBe(401);
    site.banned.add('cat');
    expect(await get()).toBe(404);
    const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 31 * 60_000);
    onTestFinished(() => now.mockRestore());
    expect(await get()).toBe(401);
  });

  it('cuts off a download when the right ends', async () => {
    const file = await site.store(Buffer.alloc(40 * MIB));
    const response = await site.ask('dan', pathOf('content', file));
    expect(response.status).toBe(200);
    site.banned.add('dan');
    await site.broker.recheck({ user: 'dan' });
    await expect(response.arrayBuffer()).rejects.toThrow(/terminated|cut off/);
  });

  it('tells an owner who cannot see the record only that the file is pending', async () => {
    const files = [await site.refer(digits), await site.store(digits)];
    const body = JSON.stringify({ files: files.map((it) => ({ room: ROOM, key: fileKeyOf(it) })) });
    site.banned.add('ann');
    onTestFinished(() => void site.banned.delete('ann'));
    const expected = {
      ann: ['pending', 'unknown'],
      bob: ['pending', 'ready'],
      eve: ['unknown', 'unknown'],
    };
    for (const [user, statuses] of Object.entries(expected)) {
      const response = await site.ask(user, 'status', { method: 'POST', body });
      expect(await response.json()).toEqual({
        user,
        files: statuses.map((status) => ({ status })),
        rooms: user === 'eve' ? undefined : [{ room: ROOM, tag: expect.any(String) }],
      });
    }
  });

  it('tells only the owner whether a record has referred to a file', async () => {
    const [stored, removed] = [await site.store(digits), await site.refer(digits)];
    await site.room.publish(posts, { key: removed.id, value: null });
    const files = [stored, removed, referenceTo(digits)];
    const body = JSON.stringify({ files: files.map((it) => ({ room: ROOM, key: fileKeyOf(it) })) });
    const expected = { ann: [{ wasUsed: true }, { isUnused: true }], bob: [{}, {}] };
    for (const [user, uses] of Object.entries(expected)) {
      const response = await site.ask(user, 'status', { method: 'POST', body });
      const reply = (await response.json()) as { files: unknown };
      const unknown = uses.map((use) => ({ status: 'unknown', ...use }));
      expect(reply.files).toEqual([{ status: 'ready' }, ...unknown]);
    }
  });

  it('refuses a malformed request for the status', async () => {
    const many = JSON.stringify({
      files: Array.from({ length: 201 }, () => ({ room: ROOM, key: '' })),
    });
    for (const body of ['', 'null', '{"files":[null]}', '{"files":[],"waitMs":"1"}', many])
      expect(await statusOf(site.ask('ann', 'status', { method: 'POST', body }))).toBe(400);
  });
});

it('lets tus-js-client resume an upload', async () => {
  const site = await startFileSite();
  onTestFinished(() => site.broker.stop());
  for (const overridePatchMethod of [false, true]) {
    const file = await site.refer(large);
    await site.patch(file, large.subarray(0, 1000));
    const offsets: number[] = [];
    await new Promise((onSuccess, onError) =>
      new Upload(large, {
        ...{ onSuccess, onError, overridePatchMethod },
        uploadUrl: site.base + pathOf('uploads', file),
        headers: { authorization: 'Bearer ann' },
        chunkSize: 5_000_000,
        retryDelays: null,
        onChunkComplete: (_, offset) => offsets.push(offset),
      }).start(),
    );
    expect(offsets).toEqual([5_001_000, large.length]);
    expect(large.equals(await (await site.room.readFile(file)).bytes())).toBe(true);
  }
});

it('lets server code attach and read files', async () => {
  const { room, broker, refer } = await startFileSite();
  onTestFinished(() => broker.stop());
  const options = { name: 'a.txt', type: 'Text/Plain; charset=utf-8' };
  const blob = new Blob([digits]);
  for (const body of [
    digits,
    await blob.arrayBuffer(),
    blob,
    blob.stream(),
    Readable.from([digits]),
  ]) {
    const file = await room.attach(body, options);
    expect(file).toMatchObject({ type: 'text/plain', size: 10, hash: referenceTo(digits).hash });
    expect(String(await bytesIn(await room.readFile(file, { range: { start: 7 } })))).toBe('789');
  }
  await expect(room.attach('a.txt' as never, options)).rejects.toThrow('must be bytes');
  await expect(room.attach(Readable.from(['text']), options)).rejects.toThrow('must give bytes');
  await expect(
    room.attach(createReadStream(`${import.meta.dirname}/none`), options),
  ).rejects.toThrow('ENOENT');

  const file = await room.attach(digits, { ...options, owner: 'fay' });
  const problemOf = (...args: Parameters<typeof room.readFile>): Promise<unknown> =>
    room.readFile(...args).then(
      () => 'none',
      (error) => error.problem ?? error.name,
    );
  expect(await problemOf(file, { user: { id: 'bob' } })).toBe('Missing');
  await room.publish(posts, { key: 'a', value: { file } });
  expect(await problemOf(file, { user: { id: 'bob' } })).toBe('none');
  expect(await problemOf(file, { user: { id: 'eve' } })).toBe('Missing');
  expect(await problemOf(file, { user: undefined as never })).toBe('TypeError');
  expect(await problemOf(file, { range: { start: 0, end: 11 } })).toBe('RangeError');
  expect(await problemOf(await refer(digits))).toBe('Pending');
  expect(await problemOf(referenceTo(digits))).toBe('Missing');
  await broker.eraseAuthor('fay');
  expect(await problemOf(file)).toBe('Gone');
});
