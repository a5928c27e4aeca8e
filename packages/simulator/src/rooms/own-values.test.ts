/** Tests that the app's code on a server may change the bytes that it is given. */
import { topic } from '@odradek/client';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { defineApp } from '@odradek/rooms/app';
import { encodeContent } from '@odradek/rooms/wire';
import { expect, it } from 'vitest';
import { startBoard } from '../testing/test-board.ts';
import { verdictOn } from '../testing/user-world.ts';
import { WirePage } from '../testing/wire-page.ts';

it('keeps a value of bytes that a rule, a handler and a reader have overwritten', async () => {
  const blobs = topic('blobs', { keep: 'forever', value: 'bytes' });
  let handledCount = 0;
  const overwrite = (value: unknown): boolean => ((value as Uint8Array).fill(0x21), true);
  const app = defineApp({
    topics: [blobs],
    authenticate: () => ({ id: 'ann' }),
    rooms: { ':name': { read: () => true, write: { blobs: (_, { value }) => overwrite(value) } } },
    handlers: {
      careless: {
        topic: 'blobs',
        from: 'earliest',
        handle: ({ value }) => void (overwrite(value) && handledCount++),
      },
    },
  });
  const world = await startBoard(app);
  const page = await WirePage.open(world, 'ann');
  const body = encodeContent({ key: null, value: utf8Encode('sent'), headers: [] });
  page.send({ type: 'write', sequence: 1, room: 'a', topic: 'blobs' }, body);
  expect(await verdictOn(page, 1)).toBe('ok');
  await world.until(() => handledCount === 1);
  const read = async (): Promise<Uint8Array> =>
    (await world.result(world.servers[0]!.server!.room('a').read(blobs)))[0]!.value;
  overwrite(await read());
  expect(utf8Decode(await read())).toBe('sent');
});
