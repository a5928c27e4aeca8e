/** Tests who may read a file, who may refer to it, and how much users may attach. */
import { Admin } from '@odradek/client';
import { utf8Encode } from '@odradek/protocol/core';
import { topic } from '@odradek/rooms';
import { defineApp, type AnyTopic, type App } from '@odradek/rooms/app';
import { describe, expect, it } from 'vitest';
import {
  ROOM,
  UNUSED_MS,
  appOf,
  cards,
  comments,
  events,
  plain,
  setPhoto,
  startAttachments,
} from '../testing/attachment-world.ts';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { TestStream, outcomeOf } from '../testing/stream-world.ts';
import { numbers } from '../testing/test-app.ts';
import { startClient } from '../workload/client-host.ts';

const NOT_VISIBLE = /^NotAllowed: you may refer only/;
const PEERS = { servers: 3, sharesPartitions: true };

const appWith = (rows: AnyTopic, others: readonly AnyTopic[] = []): App =>
  defineApp({
    topics: [rows, ...others],
    authenticate: (_, { token }) => ({ id: token! }),
    rooms: { 'team/:id': { read: () => true, write: { cards: () => true } } },
  });

describe('reading', () => {
  it.each([{}, PEERS])('follows the read rule, views and parents (%o)', async (options) => {
    const { run, server, stored, put, status } = await startAttachments(appOf(), options);
    for (const room of [ROOM, 'team/2', 'team/3']) {
      const photo = await stored('a', 'ann', room);
      expect(await status('bob', photo, room)).toBe('ready');
      expect(await status('stranger', photo, room)).toBe('unknown');
      expect(await status('bob', photo, 'team/9')).toBe('unknown');
      for (const hidden of [{ scan: photo }, { other: photo }, { photo, isPrivate: true }]) {
        await put('a', hidden, 'ann', room);
        expect(await status('bob', photo, room)).toBe('unknown');
      }
      await run(
        server()
          .room(room)
          .publish(comments, { key: 'c', value: { card: 'a', images: [photo] } }),
      );
      expect(await status('bob', photo, room)).toBe('unknown');
      await put('a', {}, 'ann', room);
      expect(await status('bob', photo, room)).toBe('ready');
    }
  });

  it('follows the edits and the removal of an event', async () => {
    const { world, open, verdict, newFile, status } = await startAttachments();
    const ann = await open('ann');
    const first = newFile('ann');
    const second = newFile('ann');
    const both = async () => [await status('bob', first), await status('bob', second)];
    const seen = watched(ann.timeline(events));
    await verdict(ann.publish(events, { value: { photo: first } }));
    await world.wait(1000);
    const event = seen().messages[0]!;
    expect(await both()).toEqual(['pending', 'unknown']);
    expect(await verdict(ann.edit(events, event, { photo: newFile('bob') }))).toMatch(NOT_VISIBLE);
    await verdict(ann.edit(events, event, { photo: second }));
    expect(await both()).toEqual(['unknown', 'pending']);
    await verdict(ann.remove(events, event));
    expect(await both()).toEqual(['unknown', 'unknown']);
  });

  it('finds the one visible row among 10,000, and goes straight to it the next time', async () => {
    let views = 0;
    const app = defineApp({
      topics: { cards },
      authenticate: () => undefined,
      rooms: {
        'team/:id': {
          read: () => true,
          view: { cards: (_, { value }) => (views++, !value.isPrivate) },
        },
      },
    });
    const { run, server, newFile, put, status } = await startAttachments(app, {
      stores: { memoryBytes: 2 ** 25 },
    });
    const photo = newFile('ann');
    const room = server().room(ROOM);
    const value = { photo, isPrivate: true };
    await run(Promise.all(numbers(9999).map((n) => room.publish(cards, { key: `${n}`, value }))));
    await put('last', { photo });
    expect([await status('bob', photo), views]).toEqual(['pending', 10_000]);
    expect([await status('bob', photo), views]).toEqual(['pending', 10_001]);
    await put('last', value);
    expect(await status('bob', photo)).toBe('unknown');
  });

  it('migrates a row whose field was renamed, and the write of an old page', async () => {
    const { stored, restart, status, open, verdict, newFile } = await startAttachments();
    const photo = await stored('a');
    const migrate = { 2: { rename: { photo: 'cover' }, remove: ['scan'] } };
    await restart(
      appWith(topic('cards', { keep: 'latest', files: ['cover'], version: 2, migrate })),
    );
    expect(await status('bob', photo)).toBe('ready');
    const bob = await open('bob');
    expect(await verdict(bob.publish(cards, { key: 'b', value: { photo } }))).toBe('sent');
    const value = { scan: newFile('ann') };
    expect(await verdict(bob.publish(cards, { key: 'c', value }))).toMatch(NOT_VISIBLE);
  });

  it('knows what was written while the app had no files', async () => {
    const { run, server, stored, restart, put, status } = await startAttachments();
    const photos = [await stored('a'), await stored('b'), await stored('c')];
    await restart(
      appWith(topic('cards', { keep: 'latest' }), [topic('events', { keep: 'forever' })]),
    );
    for (const key of ['a', 'b', 'c']) await put(key, null);
    await put('d', { photo: photos[0] });
    await run(
      server()
        .room(ROOM)
        .publish('events', { value: { photo: photos[1] } }),
    );
    await restart();
    const statuses = [];
    for (const photo of photos) statuses.push(await status('bob', photo));
    expect(statuses).toEqual(['ready', 'ready', 'unknown']);
  });
});

describe('writing', () => {
  it('refuses what does not fit the declaration, the limits or the rule', async () => {
    const { open, verdict, newFile, put } = await startAttachments(appOf({ fileBytes: 6000 }));
    const ann = await open('ann');
    const photo = newFile('ann');
    const write = (value: object, to = cards) => verdict(ann.publish(to, { key: 'a', value }));
    expect(await write({ photo: { ...photo, size: -1 } })).toMatch('photo must be a result of');
    expect(await write({ other: [{ photo }] })).toMatch('other[].photo refers to a file');
    expect(await write({ photo }, plain)).toMatch('not in the `files` of plain');
    expect(await write({ photo: newFile('ann', 6001) })).toMatch('limits.fileBytes');
    expect(await write({ photo: newFile('ann', 1, 'text/html') })).toBe('NotAllowed: no pages');
    expect(await write({ images: numbers(501).map(() => photo) })).toMatch(/^RecordTooLarge/);
    expect(await write({ photo: null, images: [photo], other: photo.id })).toBe('sent');
    await put('a', { photo: 'https://example.org/old.png', other: newFile('bob') });
    expect(await verdict(ann.update(cards, 'a', { isPrivate: true }))).toBe('sent');
  });

  it('refuses hidden, foreign and made-up files alike, at every entrance', async () => {
    const { world, run, server, open, verdict, stored, put, newFile } = await startAttachments();
    const bob = await open('bob');
    const stream = new TestStream(world, ROOM, { user: 'bob' });
    const hidden = await stored('a');
    await put('a', { scan: hidden });
    for (const photo of [hidden, await stored('a', 'ann', 'team/2'), newFile('ann')]) {
      const args = { from: 'a', to: 'b', photo };
      expect(await verdict(bob.publish(cards, { key: 'b', value: { photo } }))).toMatch(
        NOT_VISIBLE,
      );
      expect(await verdict(bob.update(cards, 'a', { photo }))).toMatch(NOT_VISIBLE);
      expect(await verdict(bob.mutate(setPhoto, args))).toMatch(NOT_VISIBLE);
      const call = server()
        .room(ROOM)
        .mutate(setPhoto, args, { user: { id: 'bob' } });
      await expect(run(call)).rejects.toThrow('you may refer only');
      const escaped = utf8Encode(JSON.stringify({ photo }).replace('odf1_', 'odf1\\u005f'));
      expect(await run(outcomeOf(stream.append([], { messages: [escaped] })))).toBe('NotAllowed');
    }
    expect(await run(outcomeOf(stream.append([{ photo: await stored('c') }])))).toBe('ok');
    expect(await verdict(bob.update(cards, 'a', { other: 1 }))).toBe('sent');
  });

  it('lets a mutation copy what it has read from a hidden row', async () => {
    const { open, verdict, stored, put, status } = await startAttachments();
    const photo = await stored('a');
    await put('a', { photo, isPrivate: true });
    const bob = await open('bob');
    expect(await verdict(bob.mutate(setPhoto, { from: 'a', to: 'b' }))).toBe('sent');
    expect(await status('bob', photo)).toBe('ready');
  });

  it('takes a removed file back for a while, from those who could see it', async () => {
    const { world, open, verdict, stored, put, status, restart } = await startAttachments();
    const photo = await stored('a');
    const hidden = await stored('h');
    await put('h', { photo: hidden, isPrivate: true });
    for (const key of ['a', 'h']) await put(key, null);
    await restart();
    await world.wait(UNUSED_MS - 10_000);
    const bob = await open('bob');
    const write = (value: object, as = bob) => verdict(as.publish(cards, { key: 'b', value }));
    expect(await status('bob', photo)).toBe('unknown');
    expect(await write({ photo: hidden })).toMatch(NOT_VISIBLE);
    expect(await write({ photo })).toBe('sent');
    expect(await status('bob', photo)).toBe('ready');
    await write({});
    await world.wait(UNUSED_MS + 1000);
    expect(await write({ photo })).toMatch(NOT_VISIBLE);
    expect(await write({ photo }, await open('ann'))).toMatch('attach it again');
  });

  it.each([
    ['without a view', appWith(cards), /^sent/],
    ['under a view', appOf(), NOT_VISIBLE],
  ])('decides about a file whose former row was compacted, %s', async (_, app, expected) => {
    const settings = { 'log.cleaner.backoff.ms': '500' };
    const { world, run, open, verdict, stored, put, restart } = await startAttachments(app, {
      settings,
    });
    const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
    const lags = { 'min.compaction.lag.ms': '0', 'max.compaction.lag.ms': '500' };
    await run(admin.alterConfig({ topic: 'cards' }, lags));
    const photo = await stored('a');
    for (const other of numbers(3)) {
      await put('a', { other });
      await world.wait(2000);
    }
    await restart();
    const bob = await open('bob');
    expect(await verdict(bob.publish(cards, { key: 'a', value: { photo } }))).toMatch(expected);
  });

  it('takes no right from an undeclared field of a record that the log has lost', async () => {
    const { world, run, server, open, verdict, stored, put, restart } = await startAttachments();
    const photo = await stored('a');
    await put('a', { scan: photo });
    const room = server().room(ROOM);
    await run(room.erase(events, await run(room.publish(events, { value: { other: photo } }))));
    await world.wait(3000);
    await restart();
    const bob = await open('bob');
    expect(await verdict(bob.publish(events, { value: { photo } }))).toMatch(NOT_VISIBLE);
  });

  it('tells a page if a restore has lost the record that allowed its write', async () => {
    const { world, verdict, stored } = await startAttachments();
    const restore = await backUp(world);
    const photo = await stored('a');
    const page = new ClientPage(world, 'bob');
    const front = page.front();
    const refused: unknown[] = [];
    front.onRefused((write) => void refused.push(write));
    await page.lead();
    const bob = front.room(ROOM);
    watched(bob.timeline(events));
    expect(await verdict(bob.publish(events, { value: { photo } }))).toBe('sent');
    await restore();
    await world.until(() => refused.length > 0);
    expect(refused).toMatchObject([{ errorName: 'NotAllowed' }]);
  });

  it('accepts a write that is sent again after a restore', async () => {
    const { world, run, open, verdict, newFile, upload, status } = await startAttachments();
    const restore = await backUp(world);
    const ann = await open('ann');
    const photo = newFile('ann');
    watched(ann.timeline(events));
    await verdict(ann.publish(events, { value: { photo } }));
    await run(upload('ann', photo));
    await restore();
    await world.wait(40_000);
    expect(await status('bob', photo)).toBe('ready');
  });
});

describe('quotas', () => {
  const OF_FILES = { user: { storedFileBytes: 28_000 } };

  it.each([
    [OF_FILES, {}],
    [OF_FILES, PEERS],
    [{ user: { storedBytes: 28_000 } }, {}],
    [{ roomStoredBytes: 28_000 }, {}],
  ])('count a file once, for as long as it is kept (%o, %o)', async (limits, options) => {
    const { world, open, verdict, newFile } = await startAttachments(appOf(limits), options);
    const ann = await open('ann');
    const write = (key: string, photo: unknown) =>
      verdict(ann.publish(cards, { key, value: { photo } }));
    const shared = newFile('ann', 10_000);
    for (const key of ['a', 'b', 'c']) expect(await write(key, shared)).toBe('sent');
    expect(await write('d', newFile('ann', 10_000))).toBe('sent');
    await write('d', null);
    const photo = newFile('ann', 10_000);
    expect(await write('d', photo)).toMatch(/^QuotaExceeded/);
    expect(await verdict(ann.mutate(setPhoto, { from: 'a', to: 'd', photo }))).toMatch(/^Quota/);
    await world.wait(UNUSED_MS + 1000);
    expect(await write('d', photo)).toBe('sent');
  });

  it('count each referenced file after a rebuild, and the collector removes the forgotten ones', async () => {
    const settings = { 'log.cleaner.backoff.ms': '500' };
    const { world, run, open, verdict, newFile, stored, put, restart, hasBytes } =
      await startAttachments(appOf(OF_FILES), { settings });
    const admin = new Admin(startClient(world.environment, 'admin', 'admin').cluster);
    const lags = { 'min.compaction.lag.ms': '0', 'max.compaction.lag.ms': '500' };
    await run(admin.alterConfig({ topic: 'cards' }, lags));
    await stored('kept');
    const removed = await stored('a');
    for (const other of numbers(3)) {
      await put('a', { other });
      await world.wait(2000);
    }
    world.servers[0]!.kill();
    world.servers[0]!.store.lose();
    await restart(undefined, 'kill');
    const ann = await open('ann');
    const write = (size: number) =>
      verdict(ann.publish(cards, { key: 'b', value: { photo: newFile('ann', size) } }));
    expect(await write(23_001)).toMatch(/^QuotaExceeded/);
    expect([await write(23_000), hasBytes(removed)]).toEqual(['sent', true]);
    await world.wait(UNUSED_MS * 1.5);
    expect(hasBytes(removed)).toBe(false);
  });

  it('are freed by deleting a room, but not a stream, whose files stay for a while', async () => {
    const { world, run, server, newFile, put } = await startAttachments(appOf(OF_FILES));
    const stream = new TestStream(world, ROOM, { user: 'ann' });
    const append = () => run(outcomeOf(stream.append([{ photo: newFile('ann', 20_000) }])));
    await put('a', { photo: newFile('ann', 20_000) }, 'ann', 'team/2');
    expect(await append()).toBe('TooLarge');
    await run(server().room('team/2').delete());
    expect(await append()).toBe('ok');
    await run(stream.delete());
    expect(await append()).toBe('TooLarge');
  });

  it('judge the upload if server code has written the reference', async () => {
    const { run, server, open, verdict, newFile, upload } = await startAttachments(appOf(OF_FILES));
    const ann = await open('ann');
    const accepted = newFile('ann', 20_000);
    const photo = newFile('ann', 20_000);
    const scan = newFile('ann', 1, 'text/html');
    await verdict(ann.publish(cards, { key: 'a', value: { photo: accepted } }));
    await run(server().room(ROOM).publish(cards, { key: 'b', value: { photo, scan } }));
    expect(await verdict(ann.publish(cards, { key: 'c', value: { photo } }))).toBe('sent');
    await expect(run(upload('ann', photo))).rejects.toThrow('28000 bytes');
    await expect(run(upload('ann', scan))).rejects.toThrow('no pages');
    expect(await run(upload('ann', accepted))).toMatchObject({ offset: 20_000 });
  });
});
