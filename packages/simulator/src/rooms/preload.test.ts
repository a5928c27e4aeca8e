/** Tests pages that begin with records which the app's server code has read, against a real server in virtual time. */
import { topic } from '@odradek/client';
import { preloadedRows, preloadedTimeline } from '@odradek/rooms';
import type { Preloaded, RowsSnapshot, ServerRoom, TimelineSnapshot } from '@odradek/rooms';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { backUp } from '../testing/backups.ts';
import { ClientPage, watched } from '../testing/client-page.ts';
import { messages, numbers, startTestWorld, tasks } from '../testing/test-app.ts';

const name = 'team/1';

async function start() {
  const { world, rules } = await startTestWorld();
  const onServer = (room = name): ServerRoom => world.servers[0]!.server!.room(room);
  const page = new ClientPage(world, 'ann');
  const front = page.front();
  return {
    ...{ world, rules, onServer, page, front, room: front.room(name) },
    post: (values: readonly unknown[]) =>
      world.result(Promise.all(values.map((value) => onServer().publish(messages, { value })))),
    put: (key: string, value: unknown = {}) =>
      world.result(onServer().publish(tasks, { key, value })),
    async preload(of: string, { id = 'ann', last = 50, room = name } = {}): Promise<Preloaded> {
      const preloaded = await world.result(onServer(room).preload(of, { user: { id }, last }));
      return JSON.parse(JSON.stringify(preloaded)) as Preloaded;
    },
  };
}

const valuesOf = (it: TimelineSnapshot<unknown>): unknown[] => it.messages.map((one) => one.value);
const keysOf = ({ rows }: RowsSnapshot<unknown>): string => [...rows.keys()].sort().join('');

describe('preload', () => {
  it('asks the read rule, and has limits', async () => {
    const { world, rules, onServer, preload, post } = await start();
    rules.banned.add(`bob ${name}`);
    await expect(preload('messages', { id: 'bob' })).rejects.toMatchObject({
      message: 'team/1: not a member (NotAllowed) [preload: room "team/1", topic "messages"]',
    });
    await expect(preload('tasks', { room: 'no/pattern' })).rejects.toThrow('NotAllowed');
    await expect(onServer().preload(messages, {} as never)).rejects.toThrow('`user` must be');
    await expect(preload('messages', { last: 1001 })).rejects.toThrow(RangeError);
    await post(numbers(43).map(() => 'x'.repeat(100_000)));
    await expect(preload('messages')).rejects.toMatchObject({ errorName: 'TooLarge' });
    const put = (key: number): unknown => onServer().publish(tasks, { key: `${key}`, value: {} });
    await world.result(Promise.all(numbers(5001).map(put)));
    await expect(preload('tasks')).rejects.toThrow('at most 5000 rows');
    const cause = new Error('the database is down');
    rules.read = () => Promise.reject(cause);
    await expect(preload('messages')).rejects.toMatchObject({ errorName: 'RuleFailed', cause });
  });

  it('is safe in HTML, and is decoded at once with a schema that transforms', async () => {
    const { world, onServer, preload, post } = await start();
    const text = "</script><!-- &amp; %3c $' ü 😀 \u2028";
    const [headers, bytes] = [{ [text]: Uint8Array.of(0, 60, 255) }, Uint8Array.of(0, 60, 255)];
    await world.result(
      onServer().publish(messages, { key: '<', author: text, headers, value: text }),
    );
    await post([7]);
    const preloaded = await preload('messages');
    expect(JSON.stringify(preloaded)).not.toMatch(/[^ -~]|[<>&'$]/);
    const sets = topic('messages', { value: z.string().transform((it) => new Set([it])) });
    expect(preloadedTimeline(undefined, sets, preloaded).getSnapshot().messages).toMatchObject([
      { key: '<', author: text, value: new Set([text]), headers: [{ key: text, value: bytes }] },
    ]);
    const slow = topic('messages', { value: z.unknown().refine(async () => true) });
    expect(preloadedTimeline(undefined, slow, preloaded).getSnapshot().isReady).toBe(false);
  });
});

describe('a preloaded store', () => {
  it('is never empty, downloads only what is new, and fills the local copy', async () => {
    const { world, page, room, post, put, preload } = await start();
    await post(numbers(30));
    for (const key of 'abc') await put(key);
    const [events, rows] = [await preload('messages', { last: 10 }), await preload('tasks')];
    await post([30]);
    await put('a', null);
    const timeline = preloadedTimeline(room, messages, events);
    expect(preloadedTimeline(room, messages, events)).toBe(timeline);
    const [chat, list] = [watched(timeline), watched(preloadedRows(room, tasks, rows))];
    expect([valuesOf(chat()), chat().hasOlder, keysOf(list())]).toEqual([
      numbers(10, 20),
      true,
      'abc',
    ]);
    await page.lead();
    await world.wait(1000);
    expect([valuesOf(chat()), keysOf(list()), page.receivedRecords]).toEqual([
      numbers(10, 21),
      'bc',
      2,
    ]);
    expect(chat.all.filter((it) => it.messages.length !== 10 || !it.isReady)).toEqual([]);
    expect(list.all.filter((it) => it.rows.size < 2 || !it.isReady)).toEqual([]);
    await world.result(timeline.loadOlder(5));
    expect(valuesOf(chat())).toEqual(numbers(15, 16));

    page.setOffline(true);
    page.crash();
    await page.lead();
    const later = watched(page.front().room(name).rows(tasks));
    await world.until(() => later().isReady);
    expect([keysOf(later()), page.errors]).toEqual(['bc', []]);
  });

  it('shows pending writes on top while offline, and nothing after the close', async () => {
    const { world, page, front, room, post, put, preload } = await start();
    await post([0]);
    await put('a', { one: 1 });
    page.setOffline(true);
    await page.lead({ user: 'ann' });
    const chat = watched(preloadedTimeline(room, messages, await preload('messages')));
    const list = watched(preloadedRows(room, tasks, await preload('tasks')));
    void room.publish(messages, { value: 1 });
    void room.update(tasks, 'a', { two: 2 });
    await world.wait(1000);
    expect([valuesOf(chat()), list().rows.get('a')?.value]).toEqual([[0, 1], { one: 1, two: 2 }]);
    page.setOffline(false);
    await world.wait(1000);
    expect([valuesOf(chat()), chat().hasOlder, page.receivedRecords]).toEqual([[0, 1], false, 2]);
    await world.result(front.close());
    expect([valuesOf(chat()), keysOf(list())]).toEqual([[], '']);
  });

  it('shows an own write once, whose confirmation the page has missed', async () => {
    const { world, rules, page, room, preload } = await start();
    await page.lead();
    rules.write = () => (page.setOffline(true), true);
    await world.result(room.publish(messages, { value: 0 }));
    await world.wait(1000);
    const chat = watched(preloadedTimeline(room, messages, await preload('messages')));
    expect(valuesOf(chat())).toEqual([0]);
    await world.wait(1000);
    page.setOffline(false);
    await world.wait(1000);
    expect(new Set(chat.all.map((it) => valuesOf(it).join()))).toEqual(new Set(['0']));
  });

  it('gives way to a newer local copy, and continues an older one', async () => {
    const { world, page, room, post, preload } = await start();
    await post(numbers(5));
    const old = await preload('messages', { last: 3 });
    await post([5]);
    await page.lead();
    watched(room.timeline(messages));
    await world.wait(1000);
    room.leave();
    page.setOffline(true);
    const chat = watched(preloadedTimeline(room, messages, old));
    await world.wait(1000);
    expect(valuesOf(chat())).toEqual([3, 4, 5]);
    room.leave();
    await post([6, 7]);
    const timeline = preloadedTimeline(room, messages, await preload('messages', { last: 3 }));
    const next = watched(timeline);
    await world.wait(1000);
    page.setOffline(false);
    await world.wait(1000);
    await world.result(timeline.loadOlder(3));
    expect([valuesOf(next()), page.receivedRecords]).toEqual([numbers(6, 2), 6]);
    expect(next.all.filter((it) => valuesOf(it).at(-1) !== 7)).toEqual([]);
  });

  it.each(['shows', 'has shown'])('never goes back behind what the tab %s', async (when) => {
    const { world, page, room, post, put, preload } = await start();
    await post([0]);
    await put('a');
    const [events, rows] = [await preload('messages'), await preload('tasks')];
    const open = (of = { events, rows }) =>
      [preloadedTimeline(room, messages, of.events), preloadedRows(room, tasks, of.rows)] as const;
    const kept = open();
    await page.lead();
    const first = when === 'shows' ? ([room.timeline(messages), room.rows(tasks)] as const) : kept;
    const stops = [watched(first[0]).stop, watched(first[1]).stop];
    await post([1]);
    await put('a', null);
    await put('b');
    await world.wait(1000);
    page.setOffline(true);
    // A router may keep the stores, the records, or only their text.
    for (const stores of [() => kept, open, () => open(structuredClone({ events, rows }))]) {
      if (when === 'has shown') for (const stop of stops.splice(0)) stop();
      await world.wait(5000);
      const [timeline, table] = stores();
      const before = [timeline.getSnapshot(), table.getSnapshot()] as const;
      const [chat, list] = [watched(timeline), watched(table)];
      stops.push(chat.stop, list.stop);
      await world.wait(1000);
      expect([valuesOf(chat()), keysOf(list())]).toEqual([[0, 1], 'b']);
      expect([before[0], ...chat.all].map((it) => valuesOf(it).join())).not.toContain('0');
      expect([before[1], ...list.all].map(keysOf)).not.toContain('a');
    }
  });

  it.each(['deletion', 'restore', 'ban'])('drops what a %s has made stale', async (cause) => {
    const { world, rules, onServer, page, room, post, put, preload } = await start();
    const restore = cause === 'restore' ? await backUp(world) : undefined;
    await post(['old']);
    await put('a');
    const [events, rows] = [await preload('messages'), await preload('tasks')];
    if (cause === 'deletion') await world.result(onServer().delete());
    if (cause === 'ban') rules.banned.add(`ann ${name}`);
    await restore?.();
    await post(['new']);
    await put('b');
    const chat = watched(preloadedTimeline(room, messages, events));
    const list = watched(preloadedRows(room, tasks, rows));
    await page.lead();
    await world.wait(2000);
    const stored = await page.storage.transact('read', (it) =>
      it.list(`records|rows|${name}|tasks`),
    );
    expect([valuesOf(chat()), keysOf(list()), stored.length, page.errors]).toEqual(
      cause === 'ban' ? [[], '', 0, []] : [['new'], 'b', 1, []],
    );
  });

  it('does not bring back a room whose deletion the page has seen', async () => {
    const { world, onServer, page, room, post, preload } = await start();
    await post(['old']);
    const timeline = preloadedTimeline(room, messages, await preload('messages'));
    const chat = watched(timeline);
    await page.lead();
    await world.wait(1000);
    await world.result(onServer().delete());
    chat.stop();
    await world.wait(5000);
    page.setOffline(true);
    watched(timeline);
    await world.wait(1000);
    expect(valuesOf(chat())).toEqual([]);
  });

  it('ignores the records of another room, topic or user', async () => {
    const { world, page, front, room, post, preload } = await start();
    await post(['secret']);
    const ofBob = await preload('messages', { id: 'bob' });
    const early = watched(preloadedTimeline(room, messages, ofBob));
    const ordinary = watched(room.timeline(messages));
    page.setOffline(true);
    await page.lead({ user: 'ann' });
    await world.wait(1000);
    expect([valuesOf(early()), ordinary.all.flatMap(valuesOf)]).toEqual([[], []]);

    const [other, ofAnn] = [front.room('team/2'), await preload('messages')];
    expect(preloadedTimeline(room, messages, ofBob)).toBe(room.timeline(messages));
    expect(preloadedTimeline(other, messages, ofAnn)).toBe(other.timeline(messages));
    expect(preloadedRows(room, tasks, ofAnn)).toBe(room.rows(tasks));
    expect(keysOf(preloadedRows(undefined, tasks, ofAnn).getSnapshot())).toBe('');
    await world.wait(1);
    expect(page.errors.map(({ message }) => message)).toEqual([
      expect.stringContaining('for another user'),
      expect.stringContaining('not the rows of tasks'),
    ]);
  });

  it('does not copy the records of another user, whom only the server can tell apart', async () => {
    const { world, page, room, post, preload } = await start();
    await post([0, 1]);
    watched(preloadedTimeline(room, messages, await preload('messages', { id: 'bob' })));
    await page.lead();
    await world.wait(1000);
    expect(page.receivedRecords).toBe(2);
  });
});
