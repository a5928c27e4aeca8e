/** Tests an object that cannot start when its alarm rings, and one whose places are taken by sockets that do not sign in. */
import { SUBPROTOCOL } from '@odradek/rooms/client';
import { STRANGER_PATIENCE_MS } from '@odradek/transport/strangers';
import { defineApp, topic } from 'odradek/rooms';
import { describe, expect, it, vi } from 'vitest';
import { until } from '../support/until.ts';
import { VirtualObject } from './virtual-object.ts';
import { startWorkerd } from './workerd.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const brief = topic<string, string>('brief', { keep: { ms: HOUR_MS } });
const app = defineApp({
  topics: [brief],
  authenticate({ headers }) {
    const id = headers.get('x-user')!;
    return { id };
  },
  rooms: { a: { read: () => true, write: { brief: () => true } } },
});

const fail = (): never => {
  throw new Error('the storage is away');
};

describe('an alarm that finds the object unable to start', () => {
  /** Its next alarm has a record to delete. */
  async function asleepWithAlarm(): Promise<VirtualObject> {
    const object = await VirtualObject.start({ app });
    await object.result(object.server.rooms.room('a').publish(brief, { value: 'soon gone' }));
    await object.until(() => object.timers.size === 0);
    await object.wait(1000);
    return object;
  }

  /** The times from each of the next alarms to the one that it sets, in seconds. */
  async function pauses(object: VirtualObject, count: number): Promise<number[]> {
    const seconds: number[] = [];
    while (seconds.length < count) {
      const rungMs = object.alarmAtMs!;
      await object.wait(rungMs - Date.now() + 1000);
      seconds.push(Math.floor((object.alarmAtMs! - rungMs) / 1000));
    }
    return seconds;
  }

  it('sets the next one, later and later up to a limit, until the work is done', async () => {
    const object = await asleepWithAlarm();
    const queries = vi.spyOn(object.storage.sql, 'exec').mockImplementation(fail);
    expect(await pauses(object, 11)).toEqual([2, 4, 8, 16, 32, 64, 128, 256, 512, 900, 900]);
    const reports = object.logged.filter((line) => line.includes('cannot wake up for its alarm'));
    expect(reports).toHaveLength(11);

    queries.mockRestore();
    await object.wait(20 * MINUTE_MS);
    expect([object.alarmAtMs, object.timers.size, [...object.values]]).toEqual([undefined, 0, []]);
    expect(await object.result(object.server.rooms.room('a').read(brief))).toEqual([]);
  });

  it('sets the next one even if the failures cannot be counted', async () => {
    const object = await asleepWithAlarm();
    vi.spyOn(object.values, 'get').mockImplementation(fail);
    expect(await pauses(object, 2)).toEqual([60, 60]);
  });

  it('sets the next one before the start, if Cloudflare has had to repeat it', async () => {
    const object = await asleepWithAlarm();
    const seen: (number | undefined)[] = [];
    vi.spyOn(object.storage.sql, 'exec').mockImplementation(() => {
      seen.push(object.alarmAtMs);
      return fail();
    });
    const rungMs = Date.now();
    await object.result(object.server.onAlarm({ retryCount: 3 }));
    expect(seen[0]).toBe(rungMs + 15 * MINUTE_MS);
  });

  it('sets the next one in workerd while the function of the options throws', async () => {
    await using workerd = await startWorkerd({
      entry: new URL('workers/without-options.js', import.meta.url),
      objects: { TENANTS: 'Tenant' },
    });
    const call = async (method: string): Promise<unknown> =>
      (await workerd.fetch(`/${method}`)).json();
    await call('ringNow');
    await until(async () => (await call('hasAnsweredWithAlarm')) === true);
    await until(() => workerd.output.includes('cannot wake up for its alarm'));
    expect(await call('read')).toBe('a setting is missing');
    await call('mend');
    expect(await call('read')).toEqual([]);
  });
});

describe('sockets that do not sign in', () => {
  /** Whether it gets a place. */
  async function openSilently(object: VirtualObject): Promise<boolean> {
    const headers = { upgrade: 'websocket', 'sec-websocket-protocol': SUBPROTOCOL };
    const request = new Request('https://app.test/bus', { headers });
    return (await object.result(object.server.fetch(request))).status !== 503;
  }

  /** The object's own clients count for `max.connections`, too, so it cannot be much lower. */
  const PLACES = 10;

  async function withFreePlaces(free: number, sleepAfterMs = 10_000): Promise<VirtualObject> {
    const config = { 'max.connections': PLACES };
    const object = await VirtualObject.start({ app, config, sleepAfterMs });
    for (let user = free; user < PLACES; user++) await object.connect(`user ${user}`);
    await object.wait(MINUTE_MS);
    expect(object.timers.size).toBe(0);
    return object;
  }
  const closedOf = ({ links }: VirtualObject): number[] =>
    links.flatMap(({ isOpen }, at) => (isOpen ? [] : at));

  it('give way to new ones, oldest first, and never take the place of a user who has slept', async () => {
    const object = await withFreePlaces(2);
    const places = [await openSilently(object), await openSilently(object)];
    expect([...places, await openSilently(object)]).toEqual([true, true, false]);

    await object.wait(STRANGER_PATIENCE_MS);
    await object.connect('ann');
    expect(closedOf(object)).toEqual([8]);
    await object.connect('bob');
    await object.wait(STRANGER_PATIENCE_MS);
    expect(await openSilently(object)).toBe(false);
    expect([closedOf(object), object.instances]).toEqual([[8, 9], 2]);
  });

  it('are closed before a sleep, and leave their places free', async () => {
    const object = await withFreePlaces(1, 200);
    expect(await openSilently(object)).toBe(true);
    await object.until(() => object.timers.size === 0);
    expect(closedOf(object)).toEqual([9]);
    await object.connect('ann');
    expect(await openSilently(object)).toBe(false);
  });
});

it.each([0, 2, 5])(
  'reads after a crash if the database is full after %i changes, and writes when it has room again',
  async (changes) => {
    const object = await VirtualObject.start({ app });
    const publish = (value: string): Promise<unknown> =>
      object.result(object.server.rooms.room('a').publish(brief, { value }));
    const read = async (): Promise<unknown[]> =>
      (await object.result(object.server.rooms.room('a').read(brief))).map(({ value }) => value);
    await publish('before');
    object.crash();

    const { exec } = object.storage.sql;
    let leftChanges = changes;
    const full = vi.spyOn(object.storage.sql, 'exec').mockImplementation((query, ...bindings) => {
      if (/^(INSERT|UPDATE)/.test(query) && leftChanges-- <= 0) throw new Error('SQLITE_FULL');
      return exec(query, ...bindings);
    });
    expect(await read()).toEqual(['before']);
    expect(leftChanges).toBeLessThan(0);

    const waiting = object.server.rooms.room('a').publish(brief, { value: 'waiting' });
    const refusedChanges = leftChanges;
    await object.wait(5000);
    expect(leftChanges).toBeLessThan(refusedChanges);
    expect(await read()).toEqual(['before']);

    full.mockRestore();
    await object.result(waiting);
    await publish('after');
    object.crash();
    expect(await read()).toEqual(['before', 'waiting', 'after']);
  },
);
