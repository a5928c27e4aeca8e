/** What a real server does not do on command. test/files/stores has the contract. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { inspect } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { createS3BlobStore, parseS3Address } from './index.ts';

type Answer = (response: ServerResponse) => unknown;

const answer =
  (status: number, body = ''): Answer =>
  (response) =>
    response.writeHead(status).end(body);

/** The last answer is repeated. */
async function storeWith(answers: readonly Answer[], timeoutMs?: number) {
  let count = 0;
  const server = createServer((request, response) =>
    request.resume().on('end', () => (answers[count++] ?? answers.at(-1)!)(response)),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const address = parseS3Address('s3://files', { endpoint });
  const credentials = { accessKeyId: 'hidden', secretAccessKey: 'hidden', sessionToken: 'hidden' };
  const store = createS3BlobStore({ address, credentials, retryMs: 1, timeoutMs });
  return { store, count: () => count };
}

async function textOf(items: AsyncIterable<unknown> | undefined): Promise<string> {
  let text = '';
  for await (const item of items!) text += String(item);
  return text;
}

it('repeats a request after a passing fault, but not for ever', async () => {
  const { store, count } = await storeWith([
    answer(503),
    (it) => it.destroy(),
    answer(200),
    answer(500),
  ]);
  await store.put('a', [Uint8Array.of(1)]);
  await expect(store.put('a', [])).rejects.toThrow('500');
  expect(count()).toBe(7);
});

it.each<[string, Answer]>([
  ['before', () => {}],
  ['within', (it) => it.write('half')],
])('gives up on silence %s an answer', async (_, silence) => {
  const { store } = await storeWith([silence], 50);
  await expect(store.get('a').then(textOf)).rejects.toThrow('was silent');
});

it('reports an object that was cut short', async () => {
  const { store } = await storeWith([(it) => it.write('half', () => it.destroy())]);
  await expect(store.get('a').then(textOf)).rejects.toThrow('aborted');
});

it("takes a proxy's page for neither a missing object nor an empty list", async () => {
  const { store } = await storeWith([answer(404, '<html><br>'), answer(200, '<html/>')]);
  await expect(store.get('a')).rejects.toThrow('404');
  await expect(textOf(store.list(''))).rejects.toThrow('no list');
});

it('ends a list that repeats its page', async () => {
  const more = '<IsTruncated>true</IsTruncated><NextContinuationToken>a</NextContinuationToken>';
  const { store } = await storeWith([answer(200, `<ListBucketResult>${more}</ListBucketResult>`)]);
  await expect(textOf(store.list(''))).rejects.toThrow('does not get on');
});

it('cuts out a range that the server has ignored', async () => {
  const { store } = await storeWith([answer(200, 'abcde')]);
  expect(await textOf(await store.get('a', { start: 1, end: 3 }))).toBe('bc');
});

it('reports a full bucket at once, without the credentials', async () => {
  const body = '<Error><Code>QuotaExceeded</Code><Message>hidden</Message></Error>';
  const { store, count } = await storeWith([answer(403, body)]);
  const error = await store.put('a', []).catch((it: unknown) => it);
  expect([error, count()]).toMatchObject([{ code: 'ENOSPC' }, 1]);
  expect(inspect(error, { depth: null })).not.toContain('hidden');
});

it.each([
  ['s3://photos/a/b/?region=eu-1', 'https://photos.s3.eu-1.amazonaws.com/a/b/'],
  ['s3://my.photos', 'https://s3.us-east-1.amazonaws.com/my.photos/'],
  ['s3://photos/?endpoint=https://example.org/s3/', 'https://example.org/s3/photos/'],
  ['s3://photos?endpoint=https://example.org&style=host', 'https://photos.example.org/'],
])('reads the address %s', (text, url) => {
  const address = parseS3Address(text);
  expect(address.bucketUrl + address.prefix).toBe(url);
  expect(parseS3Address(address.text)).toEqual(address);
});

it.each([
  's3://id:hidden@photos',
  's3://photos?key=hidden',
  's3://photos/../hidden',
  's3://photos?endpoint=https://id:hidden@example.org',
])('refuses %s without repeating it', (text) => {
  expect(() => parseS3Address(text)).toThrow(/^(?!.*hidden)/);
});
