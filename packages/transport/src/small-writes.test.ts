import { once } from 'node:events';
import { Socket, createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { smallBytesMax, writeSmall } from './small-writes.ts';

async function socketPair(near = new Socket()): Promise<readonly [Socket, Socket]> {
  const server = createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  near.connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [[far]] = await Promise.all([once(server, 'connection'), once(near, 'connect')]);
  server.close();
  onTestFinished(() => void [near.destroy(), far.destroy()]);
  return [near, far as Socket];
}

const readAll = async (socket: Socket): Promise<Buffer> => Buffer.concat(await socket.toArray());

it('keeps all bytes and their order when the kernel takes only a part', async () => {
  const [near, far] = await socketPair();
  const sent: Buffer[] = [];
  while (near.writableLength < 4 * smallBytesMax) {
    const chunks = [Buffer.from(`${sent.length}:`), Buffer.alloc(7001, sent.length % 251)];
    sent.push(...chunks);
    writeSmall(near, chunks);
  }
  near.end();
  expect((await readAll(far)).equals(Buffer.concat(sent))).toBe(true);
});

it('leaves the writing to a socket of another class, which may encrypt', async () => {
  const [near, far] = await socketPair(new (class extends Socket {})());
  const write = vi.spyOn(near, 'write');
  writeSmall(near, [Buffer.from('a'), Buffer.from('b')]);
  near.end();
  expect([String(write.mock.calls), String(await readAll(far))]).toEqual(['ab', 'ab']);
});

it('reports a broken connection as an error of the socket', async () => {
  const [near, far] = await socketPair();
  far.resetAndDestroy();
  const failed = once(near, 'error');
  for (let count = 0; count < 3; count++) writeSmall(near, [Buffer.from('a')]);
  expect(await failed).toMatchObject([{ code: expect.stringMatching(/^(EPIPE|ECONNRESET)$/) }]);
});
