/** Tests that a record with many references is not parsed again for each of them. */
import { topic } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import { describe, expect, it, vi } from 'vitest';
import { ROOM, cards, events, startAttachments } from '../testing/attachment-world.ts';
import { watched } from '../testing/client-page.ts';
import { numbers } from '../testing/test-app.ts';

const FILES = 100;

async function startGallery() {
  const attachments = await startAttachments();
  const images = numbers(FILES).map(() => attachments.newFile('ann'));

  async function expectFewParses<T>(work: () => Promise<T>): Promise<T> {
    const parse = vi.spyOn(JSON, 'parse');
    try {
      const result = await work();
      const { length } = parse.mock.calls.filter(([text]) => text.includes(images[0]!.id));
      expect(length).toBeLessThan(FILES / 4);
      return result;
    } finally {
      parse.mockRestore();
    }
  }

  const statusesFor = async (user: string) => [
    ...new Set(await expectFewParses(() => attachments.statuses(user, images))),
  ];
  return { ...attachments, images, expectFewParses, statusesFor };
}

describe('the status of many files', () => {
  it.each(['ann', 'bob'])(
    'in a row needs few parses for %s, and follows a change',
    async (user) => {
      const { images, put, statusesFor } = await startGallery();
      await put('a', { images });
      expect(await statusesFor(user)).toEqual(['pending']);
      await put('a', { images, isPrivate: true });
      expect(await statusesFor('bob')).toEqual(['unknown']);
    },
  );

  it('behind many hidden rows needs few parses when it is asked again', async () => {
    const { images, put, statuses, statusesFor } = await startGallery();
    for (const at of numbers(16)) await put(`hidden ${at}`, { images, isPrivate: true });
    await put('a', { images });
    await statuses('bob', images);
    expect(await statusesFor('bob')).toEqual(['pending']);
    await put('a', { images, isPrivate: true });
    expect(await statuses('bob', images.slice(0, 1))).toEqual(['unknown']);
  });

  it('in a row of an earlier version needs few parses', async () => {
    const { images, put, restart, statusesFor } = await startGallery();
    await put('a', { images });
    const migrate = { 2: { rename: { images: 'photos' } } };
    await restart(
      defineApp({
        topics: [topic('cards', { keep: 'latest', files: ['photos[]'], version: 2, migrate })],
        authenticate: () => undefined,
        rooms: { 'team/:id': { read: () => true } },
      }),
    );
    expect(await statusesFor('bob')).toEqual(['pending']);
  });

  it('in an event needs few parses, and follows an edit', async () => {
    const { world, run, server, images, open, verdict, newFile, status, statusesFor } =
      await startGallery();
    const ann = await open('ann');
    const seen = watched(ann.timeline(events));
    await run(server().room(ROOM).publish(events, { value: { images }, author: 'ann' }));
    await world.until(() => seen().messages.length > 0);
    expect(await statusesFor('bob')).toEqual(['pending']);
    const photo = newFile('ann');
    await verdict(ann.edit(events, seen().messages[0]!, { photo }));
    expect(await status('bob', photo)).toBe('pending');
    expect(await statusesFor('bob')).toEqual(['unknown']);
  });
});

it.each(['present', 'deleted'])(
  'copies the references of a %s row with few parses',
  async (kind) => {
    const { images, put, open, verdict, expectFewParses } = await startGallery();
    await put('a', { images });
    if (kind === 'deleted') await put('a', null);
    const bob = await open('bob');
    const copy = () => verdict(bob.publish(cards, { key: 'b', value: { images } }));
    expect(await expectFewParses(copy)).toBe('sent');
  },
);
