import { OutcomeUnknown, topic } from '@odradek/client';
import { describe, expect, it, vi } from 'vitest';
import { defineApp } from '../../app/define-app.ts';
import { ACTOR_TOPICS, REMOVED_HEADER, REMOVE_ACTOR } from '../../records/actors.ts';
import { outcomeOf, settle } from '../fake-services.testing.ts';
import { FAILURES_ROOM } from '../log/handler-rows.ts';
import { textHeader } from '../log/log-record.ts';
import { MemoryLogs } from '../memory-logs.testing.ts';
import { deleteRoom, finishDeletion } from './delete-room.ts';
import { removeActor } from './remove-actor.ts';
import { Overtaken, type RoomDeletion } from './unfinished.ts';

const app = defineApp({
  topics: [topic('notes', { keep: 'forever' }), topic('cards', { keep: 'latest' })],
  authenticate: () => undefined,
  rooms: { ':name': { read: () => true } },
});
const MARK = { key: '', value: null, author: null, mark: 'deleted' };

/** The room has an event and two rows. */
async function start() {
  const logs = await MemoryLogs.open(app);
  const services = logs.services();
  const [notes, cards] = [logs.partition('notes'), logs.partition('cards')];
  notes.put();
  for (const key of ['k', 'l']) cards.put({ key });
  const ends = Object.entries({ notes: 1, cards: 2, state: 0 }).map(([name, offset]) => ({
    topic: name,
    topicId: 'first',
    offset,
  }));
  const deletion: RoomDeletion = { type: 'room', room: 'a', ends };
  const finish = (isLate?: boolean, topics = ['notes', 'cards']) =>
    finishDeletion(services, deletion, topics, isLate);
  return { logs, services, notes, cards, state: logs.partition('state'), deletion, finish };
}

describe('a deletion', () => {
  it('notes where the logs end, and writes tombstones, then marks, and waits for the stores last', async () => {
    const { logs, services, notes, cards, state, deletion } = await start();
    cards.put({ room: 'b', key: 'k' });
    const during = vi.fn<(note: RoomDeletion, work: () => unknown) => unknown>((_, work) => work());
    expect(await deleteRoom(services, { during } as never, 'a')).toEqual({ isErased: true });
    expect(during.mock.calls[0]![0]).toEqual({
      ...deletion,
      ends: deletion.ends.with(1, { topic: 'cards', topicId: 'first', offset: 3 }),
    });
    expect(cards.since(3)).toEqual(['a k=null', 'a l=null', 'a deleted']);
    expect([notes.since(1), state.since(0)]).toEqual([['a deleted'], ['a deleted']]);
    expect(logs.steps.slice(0, 3).toSorted()).toEqual([
      'files cards',
      'files notes',
      'files state',
    ]);
    expect(logs.steps.slice(3)).toEqual(['store notes', 'store cards', 'store state']);
    expect(cards.listeners.size).toBe(0);
  });

  it('takes what is written up to its mark, and gives such a row a tombstone, too', async () => {
    const { logs, cards, notes, finish } = await start();
    logs.beforeWrite = ({ key }, name) => {
      if (key !== '' || name === 'state') return;
      logs.partition(name).put({ key: 'new' });
      logs.partition(name).put({ key: 'again' });
    };
    // This row is written again behind the mark, before its tombstone is decided.
    cards.listen('a', { onRecord: ({ mark }) => mark && cards.put({ key: 'again', value: '2' }) });
    await finish(false);
    expect(cards.since(6)).toEqual(['a deleted', 'a again=2', 'a new=null']);
    expect(notes.since(3)).toEqual(['a deleted']);
  });

  it('writes nothing where the room was deleted since it began', async () => {
    const { logs, cards, notes, finish } = await start();
    notes.put(MARK);
    notes.put();
    logs.beforeWrite = ({ key }) => key === 'k' && cards.put(MARK);
    await finish(false);
    expect([notes.since(3), cards.since(2)]).toEqual([[], ['a deleted']]);
  });

  it.each([
    { features: ['author'], topics: ['notes'], isErased: true },
    { features: ['author'], topics: ['notes', 'cards'], isErased: false },
    { features: ['author'], topics: ['notes'], failedIn: 'a', isErased: false },
    { features: ['author'], topics: ['notes'], failedIn: 'b', isErased: true },
    { features: ['row'], topics: ['notes', 'cards'], refusing: ['notes'], isErased: false },
  ])('says whether the brokers can erase all of it: %j', async (given) => {
    const { logs, state, finish } = await start();
    logs.features = given.features;
    logs.refusing = given.refusing ?? [];
    const value = JSON.stringify({ room: given.failedIn, error: 'text' });
    state.put({ room: `${FAILURES_ROOM}mail`, key: 'id', value, author: null });
    expect(await finish(false, given.topics)).toEqual({ isErased: given.isErased });
  });
});

describe('a late deletion', () => {
  it.each([true, false])(
    'spares a topic that was created again; it is late: %s',
    async (isLate) => {
      const { notes, finish } = await start();
      notes.topicId = 'second';
      expect(await finish(isLate)).toEqual({ isErased: true });
      expect(notes.since(1)).toEqual(isLate ? [] : ['a deleted']);
    },
  );

  it('reports brokers that cannot erase around a newer event, and first does the rest', async () => {
    const { logs, notes, cards, finish } = await start();
    logs.features = [];
    notes.put();
    await expect(finish()).rejects.toThrow(Overtaken);
    expect([notes.since(2), cards.since(4)]).toEqual([['a removed', 'a purged'], ['a deleted']]);
  });

  it('spares a newer row, and deletes the others one by one', async () => {
    const { cards, finish } = await start();
    cards.put({ key: 'k' });
    expect(await finish()).toEqual({ isErased: true });
    expect(cards.since(3)).toEqual(['a l=null', 'a erased']);
  });
});

describe('an actor', () => {
  const EVENTS = `${ACTOR_TOPICS}cart.events`;

  async function startActor(room: string) {
    const logs = await MemoryLogs.open(app, [EVENTS]);
    const events = logs.partition(EVENTS);
    const removal = outcomeOf(removeActor(logs.services(), [EVENTS], room));
    await settle();
    return { events, removal, wait: logs.fakes.wait };
  }

  it.each(['cart', 'cart/', 'carts/1', '/cart/1', 'a/cart/1'])(
    'is not the room %s',
    async (room) => {
      const { events, removal } = await startActor(room);
      expect([removal.state, events.nextOffset]).toEqual(['resolved', 0]);
    },
  );

  it('is removed when its host has answered this command', async () => {
    const room = 'cart/1';
    const { events, removal, wait } = await startActor(room);
    expect(events.since(0)).toEqual([`cart/1 ={"type":"${REMOVE_ACTOR}"}`]);
    events.put({ room, headers: [textHeader('other', '5')] });
    events.put({ room, headers: [textHeader(REMOVED_HEADER, '-1')] });
    await wait(9999);
    expect(removal.state).toBe('pending');
    events.put({ room, headers: [textHeader(REMOVED_HEADER, '0')] });
    await settle();
    expect([removal.state, events.listeners.size]).toEqual(['resolved', 0]);
  });

  it('has an unknown fate if no host answers in ten seconds', async () => {
    const { removal, wait } = await startActor('cart/1');
    await wait(10_000);
    expect(removal.result).toBeInstanceOf(OutcomeUnknown);
  });
});
