/** Tests that a handler is not given a value that was erased while it waited for its call. */
import { topic } from '@odradek/client';
import { defineApp } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { startBoard } from '../testing/test-board.ts';

async function start(keep: 'latest' | 'forever', previous: boolean) {
  const given: string[] = [];
  const previousValues: unknown[] = [];
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  /** The handler's call for 'first' waits for `release`. After it, the schema waits with `slow.text` for `slow.resume`. */
  const slow = { text: '', isArmed: false, resume: undefined as (() => void) | undefined };
  let resumed: Promise<void> | undefined;
  const value = z.string().refine(async (text) => {
    if (slow.isArmed && text === slow.text)
      await (resumed ??= new Promise<void>((resolve) => (slow.resume = resolve)));
    return true;
  });
  async function handle(write: { value: string | null; previous?: unknown }): Promise<void> {
    previousValues.push(write.previous);
    if (write.value !== null) given.push(write.value);
    await released;
    slow.isArmed = true;
  }
  const world = await startBoard(
    defineApp({
      topics: [topic('notes', { keep, partitions: 1, value })],
      authenticate: () => undefined,
      rooms: { ':name': { read: () => true } },
      handlers: { copy: { topic: 'notes', previous, handle } as never },
    }),
  );
  const server = world.servers[0]!.server!;
  const write = (key: string, text: string, author: string) =>
    world.result(server.room('a').publish('notes', { key, value: text, author }));
  await write('first', 'first', 'bob');
  async function givenInAll(): Promise<string[]> {
    await write('last', 'last', 'bob');
    await world.until(() => given.includes('last'));
    return given;
  }
  return { world, server, write, release, slow, givenInAll, previousValues };
}

describe('a handler skips', () => {
  it.each([false, true])("others' versions of an erased row (previous: %s)", async (previous) => {
    const { world, server, write, release, givenInAll } = await start('latest', previous);
    await write('shared', 'secret', 'ann');
    await write('shared', 'secret, edited', 'bob');
    await write('own', 'old', 'bob');
    await write('own', 'new', 'bob');
    await world.wait(1000);
    await world.result(server.eraseAuthor('ann', { rows: { notes: 'erase' } }));
    release();
    expect(await givenInAll()).toEqual(['first', 'old', 'new', 'last']);
  });

  it.each(['author', 'event', 'room'] as const)(
    'a value whose %s is erased while the schema checks it',
    async (what) => {
      const { world, server, write, release, slow, givenInAll } = await start('forever', false);
      const { offset } = await write('1', 'secret', 'ann');
      slow.text = 'secret';
      release();
      await world.until(() => slow.resume !== undefined);
      const erasures = {
        author: () => server.eraseAuthor('ann'),
        event: () => server.room('a').erase('notes', { offset }),
        room: () => server.room('a').delete(),
      };
      await world.result<unknown>(erasures[what]());
      slow.resume!();
      expect(await givenInAll()).toEqual(['first', 'last']);
    },
  );
});

it('a previous value is lost if it is erased while the schema checks it', async () => {
  const { world, server, write, release, slow, givenInAll, previousValues } = await start(
    'latest',
    true,
  );
  release();
  await write('1', 'secret', 'ann');
  await world.until(() => previousValues.length === 2);
  slow.text = 'secret';
  await write('1', 'harmless', 'bob');
  await world.until(() => slow.resume !== undefined);
  await world.result(server.eraseAuthor('ann', { rows: { notes: 'keep' } }));
  slow.resume!();
  expect(await givenInAll()).toEqual(['first', 'secret', 'harmless', 'last']);
  expect(previousValues).toEqual([null, null, undefined, null]);
});
