/** Tests `RoomProvider` against a room server. */
import { OutcomeUnknown } from '@odradek/client/client-errors';
import { RoomError, topic } from '@odradek/rooms';
import { RoomProvider, type YjsTopic } from '@odradek/yjs';
import { expect, it, vi } from 'vitest';
import * as Y from 'yjs';
import { notes, piecesOf, startNoteServer, startWithBackup, type Editor } from './notes.ts';

/** The default of `limits.recordBytes`. */
const RECORD_BYTES = 262_144;

const reads = (editor: Editor, text: string): Promise<void> =>
  expect.poll(() => editor.text.toString()).toBe(text);

it('shares changes, also those that were made offline or before the provider', async () => {
  const server = await startNoteServer();
  const draft = new Y.Doc();
  draft.getText().insert(0, 'plan');
  const [ada, bob] = [await server.open('ada', draft), await server.open('bob')];
  await reads(bob, 'plan');
  bob.goOffline();
  bob.text.insert(4, ' b 🙂');
  ada.text.insert(0, 'the ');
  await ada.provider.flush();
  expect([bob.text.toString(), bob.provider.getSnapshot().hasUnsent]).toEqual(['plan b 🙂', true]);
  bob.goOnline();
  for (const editor of [ada, bob]) await reads(editor, 'the plan b 🙂');
  await expect.poll(() => bob.provider.getSnapshot().hasUnsent).toBe(false);
  expect([...ada.errors, ...bob.errors]).toEqual([]);
});

it('carries a change that is larger than a record, and forgets it after its deletion', async () => {
  const server = await startNoteServer();
  const ada = await server.open('ada');
  const long = 'long text '.repeat(100_000);
  ada.text.insert(0, `${long}end`);
  await ada.provider.flush();
  expect((await server.open('bob')).text.toString() === `${long}end`).toBe(true);
  ada.text.delete(0, long.length);
  await expect.poll(() => piecesOf(ada).length).toBe(1);
  await ada.client.flush();
  const eve = await server.open('eve');
  expect(eve.text.toString()).toBe('end');
  expect(eve.downloaded()).toBeLessThan(long.length / 100);
});

it('stores what it has held back when the room is left', async () => {
  const server = await startNoteServer();
  const ada = await server.open('ada');
  for (const letter of 'abc') ada.text.insert(ada.text.length, letter);
  ada.client.room('note').leave();
  await ada.client.flush();
  expect(ada.provider.getSnapshot().error).toMatchObject({ errorName: 'Destroyed' });
  await reads(await server.open('bob'), 'abc');
});

it('tells a refusal, and writes the refused changes after resume', async () => {
  const server = await startNoteServer();
  server.readers.add('bob');
  const [ada, bob] = [await server.open('ada'), await server.open('bob')];
  bob.text.insert(0, 'mine');
  await expect(bob.provider.flush()).rejects.toThrow('read only');
  bob.text.insert(4, ' too');
  await expect.poll(() => bob.client.getSnapshot()).toMatchObject({ pending: 0, refused: 2 });
  expect([ada.text.toString(), bob.provider.getSnapshot().hasUnsent]).toEqual(['', true]);
  server.readers.clear();
  bob.provider.resume();
  await reads(ada, 'mine too');
  await bob.provider.flush();
  expect(bob.client.getSnapshot().refused).toBe(0);
});

it.each(['resume', 'discard'] as const)(
  'gives refused text to the next provider, until the app calls %s',
  async (decision) => {
    const server = await startNoteServer();
    const [ada, bob] = [await server.open('ada'), await server.open('bob')];
    ada.text.insert(0, 'title');
    await reads(bob, 'title');
    server.readers.add('bob');
    bob.text.insert(5, ' mine');
    await expect(bob.provider.flush()).rejects.toThrow('read only');
    await bob.provider.destroy();
    const next = new RoomProvider(bob.client.room('note'), notes);
    await expect.poll(() => next.doc.getText().toString()).toBe('title mine');
    expect(next.getSnapshot()).toMatchObject({
      hasUnsent: true,
      error: { errorName: 'NotAllowed' },
    });
    server.readers.clear();
    await next[decision]();
    await expect.poll(() => bob.client.getSnapshot()).toMatchObject({ pending: 0, refused: 0 });
    const expected = decision === 'resume' ? 'title mine' : 'title';
    const last = new RoomProvider(bob.client.room('note'), notes);
    await last.flush();
    expect(last.doc.getText().toString()).toBe(expected);
    expect((await server.open('eve')).text.toString()).toBe(expected);
  },
);

it.each(['the next edit', 'its end'])(
  'writes what the storage has failed to take again at %s',
  async (moment) => {
    const server = await startNoteServer();
    const [ada, bob] = [await server.open('ada'), await server.open('bob')];
    ada.text.insert(0, 'one');
    await ada.provider.flush();
    const failure = new RoomError({
      errorName: 'StorageFailed',
      reason: 'the connection has closed',
    });
    vi.spyOn(ada.client.room('note'), 'update').mockRejectedValueOnce(failure);
    ada.text.insert(3, ' two');
    await expect(ada.provider.flush()).rejects.toBe(failure);
    ada.text.insert(7, ' three');
    if (moment === 'its end') await ada.provider.destroy();
    await reads(bob, 'one two three');
    expect(ada.provider.getSnapshot().error).not.toBe(failure);
  },
);

it('writes again what the room lacks if the outcome of a write is unknown', async () => {
  const server = await startNoteServer();
  const ada = await server.open('ada');
  ada.text.insert(0, 'one');
  await ada.provider.flush();
  const settled = () => Promise.reject(new OutcomeUnknown('another tab has stored the write'));
  vi.spyOn(ada.client.room('note'), 'update').mockResolvedValueOnce({
    id: '',
    settled,
    cancel: settled,
  });
  ada.text.insert(3, ' two');
  await ada.provider.flush();
  await reads(await server.open('bob'), 'one two');
});

it('stores what is typed before it is ready', async () => {
  const server = await startNoteServer();
  const { client } = await server.open('ada');
  const room = client.room('note');
  room.leave();
  const update = vi.spyOn(room, 'update');
  const early = new RoomProvider(room, notes);
  early.doc.getText().insert(0, 'early');
  expect([early.getSnapshot().isReady, update.mock.calls.length > 0]).toEqual([false, true]);
  await early.flush();
  expect((await server.open('bob')).text.toString()).toBe('early');
});

it('takes a restore from before the first word for no deletion', async () => {
  const { server, restore } = await startWithBackup();
  const [ada, bob] = [await server.open('ada'), await server.open('bob')];
  ada.text.insert(0, 'first');
  await reads(bob, 'first');
  await ada.provider.flush();
  ada.goOffline();
  await restore();
  bob.goOnline();
  const eve = await server.open('eve');
  await reads(eve, 'first');
  ada.goOnline();
  ada.text.insert(5, ' word');
  for (const editor of [bob, eve]) await reads(editor, 'first word');
  for (const { provider, errors } of [ada, bob])
    expect([provider.getSnapshot().error, errors]).toEqual([undefined, []]);
});

it('leaves no refused change to a user who may only read, and writes again with the right', async () => {
  const { server, restore } = await startWithBackup();
  server.readers.add('bob');
  const [ada, bob] = [await server.open('ada'), await server.open('bob')];
  const refusals: string[] = [];
  bob.client.onRefused(({ errorName }) => void refusals.push(errorName));
  ada.text.insert(0, 'first');
  await reads(bob, 'first');
  await ada.provider.flush();
  ada.goOffline();
  await restore();
  bob.goOnline();
  // The head and the text.
  await expect.poll(() => refusals).toEqual(['NotAllowed', 'NotAllowed']);
  await expect.poll(() => bob.client.getSnapshot()).toMatchObject({ pending: 0, refused: 0 });
  await bob.provider.flush();
  expect([bob.text.toString(), bob.errors]).toEqual(['first', []]);

  server.readers.delete('bob');
  bob.text.insert(5, ' word');
  await reads(await server.open('eve'), 'first word');
  expect(refusals).toHaveLength(2);
});

it('moves what does not fit into its row any more, when a long history is sent again', async () => {
  const { server, restore } = await startWithBackup();
  const ada = await server.open('ada');
  // Which row is free depends on timing, so the history grows until one row has got more than it can hold.
  const updates = vi.spyOn(ada.client.room('note'), 'update').mock.calls;
  const bytesAddedTo = (row: string): number =>
    updates.flatMap(([, key, fields]) => (key === row ? Object.values(fields) : [])).join('')
      .length;
  for (
    let round = 0;
    updates.every(([, key]) => bytesAddedTo(key) <= RECORD_BYTES * 1.1);
    round++
  ) {
    ada.text.delete(0, ada.text.length);
    ada.text.insert(0, `${round} `.padEnd(8000, 'x'));
    await ada.provider.flush();
    await expect.poll(() => piecesOf(ada).length, { interval: 5 }).toBe(1);
  }
  await ada.client.flush();
  await ada.provider.destroy();
  await restore();
  ada.goOnline();
  await expect.poll(() => ada.client.getSnapshot().refused).toBeGreaterThan(0);
  const next = new RoomProvider(ada.client.room('note'), notes);
  await expect.poll(() => ada.client.getSnapshot()).toMatchObject({ pending: 0, refused: 0 });
  expect(next.getSnapshot().error).toBeUndefined();
  expect((await server.open('bob')).text.toString()).toBe(ada.text.toString());
});

it('lets no user remove the head or change its format', async () => {
  const server = await startNoteServer();
  const [ada, eve] = [await server.open('ada'), await server.open('eve')];
  ada.text.insert(0, 'stays');
  await reads(eve, 'stays');
  await eve.provider.destroy();
  const room = eve.client.room('note');
  const [head] = (await server.broker.room('note').read(notes)).filter((it) => it.key === 'head');
  const [name] = Object.keys(head!.value!);
  for (const write of [
    await room.publish(notes, { key: 'head', value: null }),
    await room.publish(notes, { key: 'head', value: { 'format-1.other': '' } }),
    await room.update(notes, 'head', { [name!]: undefined }),
    await room.update(notes, 'head', { 'format-2.w': '' }),
  ])
    expect(await write.settled()).toMatchObject({
      reason: expect.stringContaining('only the server'),
    });
  expect((await server.open('bob')).text.toString()).toBe('stays');
});

it('writes again what the server has lost', async () => {
  const server = await startNoteServer();
  const ada = await server.open('ada');
  ada.text.insert(0, 'kept');
  await ada.provider.flush();
  const room = server.broker.room('note');
  const keys = [...ada.client.room('note').rows(notes).getSnapshot().rows.keys()];
  const before = piecesOf(ada);
  for (const key of keys.filter((it) => it !== 'head'))
    await room.publish(notes, { key, value: null });
  await expect.poll(() => piecesOf(ada).filter((it) => !before.includes(it))).toHaveLength(1);
  await reads(await server.open('bob'), 'kept');
});

it.each([
  ['Deleted', null],
  ['UnknownFormat', { 'format-2.w': '' }],
])('stops with the error %s, and writes nothing more', async (errorName, value) => {
  const server = await startNoteServer();
  const ada = await server.open('ada');
  ada.text.insert(0, 'secret');
  await ada.provider.flush();
  await expect.poll(() => ada.client.room('note').rows(notes).isPending('head')).toBe(false);
  await server.broker.room('note').publish(notes, { key: 'head', value });
  await expect.poll(() => ada.errors).toMatchObject([{ errorName }]);
  ada.text.insert(0, 'more ');
  await expect(ada.provider.flush()).rejects.toMatchObject({ errorName });
  await ada.client.flush();
  expect(JSON.stringify(await server.broker.room('note').read(notes))).not.toContain('.1"');
});

it('goes on without a merge for which the quota has no space', async () => {
  const server = await startNoteServer({}, { roomStoredBytes: 260_000 });
  const ada = await server.open('ada');
  const bob = await server.open('bob');
  const update = vi.spyOn(ada.client.room('note'), 'update');
  const claims = (): number => update.mock.calls.filter(([, key]) => key === 'claims').length;
  for (const length of [100_000, 30_000]) {
    ada.text.insert(0, 'x'.repeat(length));
    await ada.provider.flush();
  }
  await expect.poll(claims).toBe(2);
  ada.text.insert(0, 'y'.repeat(15_000));
  await ada.provider.flush();
  await expect.poll(() => bob.text.length).toBe(145_000);
  await expect.poll(() => ada.client.getSnapshot()).toMatchObject({ pending: 0, refused: 0 });
  expect([claims(), ada.errors, ada.provider.getSnapshot().error]).toEqual([2, [], undefined]);
});

it('reports a damaged update and reads the others', async () => {
  const server = await startNoteServer();
  const ada = await server.open('ada');
  ada.text.insert(0, 'whole');
  await ada.provider.flush();
  await ada.client.room('note').update(notes, '999', { a: '!', b: '/////w==' });
  await ada.client.flush();
  const bob = await server.open('bob');
  expect(bob.text.toString()).toBe('whole');
  expect(bob.errors).toMatchObject([
    { errorName: 'InvalidUpdate' },
    { errorName: 'InvalidUpdate' },
  ]);
});

it("shows awareness with the verified user, beside the app's own presence", async () => {
  const server = await startNoteServer();
  const [ada, bob] = [await server.open('ada'), await server.open('bob')];
  const id = ada.provider.doc.clientID;
  const stateOfAda = (): unknown => bob.client.room('note').presence.getSnapshot()[0]?.state;
  ada.provider.awareness.setLocalStateField('cursor', 3);
  ada.client.room('note').presence.set({ isTyping: true });
  await expect.poll(stateOfAda).toMatchObject({ isTyping: true });
  expect(bob.provider.awareness.getStates().get(id)).toEqual({ cursor: 3 });
  expect(bob.provider.userOf(id)).toEqual({ id: 'ada' });
  await ada.provider.destroy();
  await expect.poll(stateOfAda).toEqual({ isTyping: true });
  expect(bob.provider.awareness.getStates().has(id)).toBe(false);
});

it('refuses a topic of another kind', async () => {
  const { client } = await (await startNoteServer()).open('ada');
  const plain = topic('notes', { keep: 'latest' }) as YjsTopic;
  expect(() => new RoomProvider(client.room('note'), plain)).toThrow('yjsTopic()');
});
