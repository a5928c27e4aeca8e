/** Tests what pages and actors see of an object that sleeps, in virtual time. */
import { generateKeyPairSync, sign as signatureOf, verify } from 'node:crypto';
import { seeds } from '@odradek/ports/testing';
import type { Room, RoomClient } from '@odradek/rooms/client';
import { SeededRandom } from '../../packages/simulator/src/seeded-random.ts';
import { defineApp, topic, type LimitOptions } from 'odradek/rooms';
import { durable } from 'odradek/xstate';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { assign, createMachine, fromPromise } from 'xstate';
import { VirtualObject, type Options } from './virtual-object.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const SESSION = 'session=a-secret';
const cookieOf = (bytes: number): string => `other=${'x'.repeat(bytes)}; ${SESSION}`;
const messages = topic<string, string>('messages', { keep: 'forever' });
const tasks = topic<string, string>('tasks', { keep: 'latest' });

interface World {
  readonly object: VirtualObject;
  /** `USER ROOM`. */
  readonly banned: Set<string>;
  /** The calls of `authenticate` and of the read rule. */
  readonly asked: string[];
}

async function startWorld({
  limits = {},
  actors = [],
  ...options
}: Partial<Options> & { limits?: LimitOptions } = {}): Promise<World> {
  const [banned, asked] = [new Set<string>(), [] as string[]];
  const app = defineApp({
    topics: [messages, tasks],
    actors,
    limits,
    authenticate(request) {
      const id = request.headers.get('x-user')!;
      asked.push(id);
      if (request.headers.get('cookie')?.endsWith(SESSION) === false) return undefined;
      return { id };
    },
    rooms: {
      'team/:name': {
        read: ({ id }, { name }) => (asked.push(`${id} ${name}`), !banned.has(`${id} ${name}`)),
        write: { messages: () => true, tasks: () => true },
        presence: true,
      },
      ...Object.fromEntries(
        actors.map(({ name }) => [`${name}/:id`, { read: () => true, send: () => true }]),
      ),
    },
  });
  return { object: await VirtualObject.start({ app, ...options }), banned, asked };
}

interface View {
  readonly room: Room;
  texts(): unknown[];
  members(): string[];
  unread(): number;
}

/** Subscribes to all that a room has. */
function viewOf(client: RoomClient, name: string): View {
  const room = client.room(`team/${name}`);
  const [timeline, unread] = [room.timeline(messages, { last: 1000 }), room.unread(messages)];
  for (const store of [timeline, unread, room.rows(tasks), room.presence])
    store.subscribe(() => {});
  return {
    room,
    texts: () => timeline.getSnapshot().messages.map(({ value }) => value),
    members: () =>
      room.presence
        .getSnapshot()
        .map(({ user, state }) => `${user.id} ${state}`)
        .toSorted(),
    unread: () => unread.getSnapshot(),
  };
}

const say = (object: VirtualObject, name: string, value: string): Promise<unknown> =>
  object.result(object.server.rooms.room(`team/${name}`).publish(messages, { value }));

async function expectSleep(object: VirtualObject, ms: number): Promise<void> {
  await object.wait(1000);
  await object.until(() => object.timers.size === 0);
  await object.wait(1000);
  const { events, writtenRows } = object;
  await object.wait(ms);
  expect([object.events, object.writtenRows, object.timers.size]).toEqual([events, writtenRows, 0]);
}

describe('an object with idle pages', () => {
  it('runs no code, and serves them afterwards on the same connections', async () => {
    const { object } = await startWorld();
    const [ann, bob] = [
      viewOf(await object.connect('ann'), 'a'),
      viewOf(await object.connect('bob'), 'a'),
    ];
    ann.room.presence.set('here');
    await say(object, 'a', 'one');
    const signals: unknown[] = [];
    bob.room.onSignal('typing', (data) => signals.push(data));
    await expectSleep(object, HOUR_MS);
    expect(object.alarmAtMs).toBeUndefined();

    await object.result(ann.room.publish(messages, { value: 'two' }));
    ann.room.signal('typing', 1);
    await expectSleep(object, HOUR_MS);
    expect([bob.texts(), bob.members(), bob.unread(), signals]).toEqual([
      ['one', 'two'],
      ['ann here'],
      2,
      [1],
    ]);
    expect([object.instances, object.links.length, object.logged]).toEqual([2, 2, []]);
  });

  it('wakes for a page that leaves only if others have to hear of it', async () => {
    const { object } = await startWorld();
    const clients = [
      await object.connect('ann'),
      await object.connect('bob'),
      await object.connect('eve'),
    ];
    const [ann, bob] = clients.map((client) => viewOf(client, 'a'));
    ann!.room.presence.set('here');
    await expectSleep(object, MINUTE_MS);
    const { writtenRows } = object;
    object.links[2]!.close();
    await object.server.onClose(object.links[2]!);
    expect([object.writtenRows, object.timers.size, bob!.members()]).toEqual([
      writtenRows,
      0,
      ['ann here'],
    ]);
    object.links[0]!.toPage = () => {};
    object.links[0]!.close();
    await object.result(object.server.onClose(object.links[0]!));
    await object.until(() => bob!.members().length === 0, 1000);
  });

  it('removes a member whose WebSocket has vanished without an event', async () => {
    const { object } = await startWorld();
    const [ann, bob] = [
      viewOf(await object.connect('ann'), 'a'),
      viewOf(await object.connect('bob'), 'a'),
    ];
    ann.room.presence.set('here');
    await expectSleep(object, MINUTE_MS);
    object.links[0]!.isOpen = false;
    await say(object, 'b', 'elsewhere');
    await object.until(() => bob.members().length === 0, 1000);
  });

  it('keeps a page whose rooms do not fit into an attachment', async () => {
    const { object } = await startWorld();
    const client = await object.connect('ann');
    const views = Array.from({ length: 100 }, (_, n) => viewOf(client, `${n}`));
    await expectSleep(object, MINUTE_MS);
    expect([...object.values.keys()]).toEqual([expect.stringContaining('rooms-of')]);
    await say(object, '99', 'last');
    await object.until(() => views[99]!.texts().length === 1);
    expect([object.links.length, object.values.size]).toEqual([1, 0]);
  });

  it.each([
    ['cookies', 17_000, 10],
    ['cookies, which need several values of the storage,', 2_100_000, 10],
    ['cookies and token together', 9_000, 9_000],
  ])('keeps a page whose %s would not fit, and stores no secret', async (_, cookie, token) => {
    const { object, asked } = await startWorld();
    const credentials = async (): Promise<string> => SESSION.padEnd(token, 'y');
    const ann = viewOf(await object.connect('ann', credentials, { cookie: cookieOf(cookie) }), 'a');
    await expectSleep(object, HOUR_MS);
    const stored = Buffer.concat([...object.values.values()] as Uint8Array[]);
    expect([stored.length > 17_000, stored.includes(SESSION)]).toEqual([true, false]);

    asked.length = 0;
    await say(object, 'a', 'late');
    await object.until(() => ann.texts().length === 1);
    expect([asked, object.links.length, object.logged]).toEqual([['ann', 'ann a'], 1, []]);
  });

  it('deletes a stored page when it leaves, and wakes only if others see it', async () => {
    const { object } = await startWorld();
    const connect = (user: string) => object.connect(user, undefined, { cookie: cookieOf(17_000) });
    const [ann, bob] = [await connect('ann'), await connect('bob')];
    const eve = viewOf(await object.connect('eve'), 'a');
    viewOf(ann, 'a');
    viewOf(bob, 'a').room.presence.set('here');
    await expectSleep(object, MINUTE_MS);
    expect([object.values.size, eve.members()]).toEqual([2, ['bob here']]);
    await object.result(ann.close());
    await object.wait(100);
    expect([object.values.size, object.timers.size]).toEqual([1, 0]);
    await object.result(bob.close());
    await object.until(() => eve.members().length === 0, 1000);
    expect(object.values.size).toBe(0);
  });

  it('makes only that page connect again whose stored state is gone', async () => {
    const { object } = await startWorld();
    const ann = viewOf(await object.connect('ann', undefined, { cookie: cookieOf(17_000) }), 'a');
    const bob = viewOf(await object.connect('bob'), 'a');
    await expectSleep(object, MINUTE_MS);
    object.values.clear();
    await say(object, 'a', 'hello');
    await object.until(() => ann.texts().length === 1 && bob.texts().length === 1);
    expect(object.links).toHaveLength(3);
    expect(object.logged).toEqual([expect.stringContaining('cannot be read from the storage')]);
  });

  it('makes them connect again after a crash, and loses nothing', async () => {
    const { object } = await startWorld();
    const ann = viewOf(await object.connect('ann'), 'a');
    await expectSleep(object, MINUTE_MS);
    object.links[0]!.isStalled = true;
    await say(object, 'a', 'unseen');
    object.links[0]!.unread.length = 0;
    object.crash();
    await object.until(() => ann.texts().length === 1, 2 * MINUTE_MS);
    expect(object.links).toHaveLength(2);
  });

  it.each(seeds(1))('shows everybody the same, whenever it sleeps (seed %i)', async (seed) => {
    const random = new SeededRandom(seed, 'pages');
    const { object } = await startWorld({ sleepAfterMs: 200 });
    const users = ['ann', 'bob', 'eve'];
    const views: View[] = [];
    for (const user of users) views.push(viewOf(await object.connect(user), 'a'));
    const [said, states] = [[] as string[], new Map<string, string>()];
    for (let step = 0; step < 40; step++) {
      const at = random.below(users.length);
      const { room } = views[at]!;
      if (random.happens(0.5)) {
        said.push(`${step}`);
        await object.result(room.publish(messages, { value: `${step}` }));
      } else {
        states.set(users[at]!, `${users[at]} ${step}`);
        room.presence.set(step);
      }
      // Most pauses end near the moment at which the object falls asleep.
      await object.wait(
        random.pick([150 + random.below(150), 150 + random.below(150), 15_000, 10 * MINUTE_MS]),
      );
    }
    await expectSleep(object, MINUTE_MS);
    for (const view of views) {
      expect(view.texts()).toEqual(views[0]!.texts());
      expect([view.texts().toSorted(), view.members()]).toEqual([
        said.toSorted(),
        [...states.values()].toSorted(),
      ]);
    }
    expect([object.links.length, object.logged]).toEqual([3, []]);
  });
});

describe('rights during a sleep', () => {
  it('hold until the next recheck is due, and are then asked only for rooms that get something', async () => {
    const { object, asked, banned } = await startWorld();
    const [ann, bob] = [
      viewOf(await object.connect('ann'), 'a'),
      viewOf(await object.connect('bob'), 'b'),
    ];
    await expectSleep(object, 20_000);
    asked.length = 0;
    await say(object, 'a', 'soon');
    await expectSleep(object, HOUR_MS);
    expect([ann.texts(), asked]).toEqual([['soon'], []]);

    await say(object, 'a', 'late');
    await expectSleep(object, 20_000);
    expect([ann.texts(), asked]).toEqual([
      ['soon', 'late'],
      ['ann', 'ann a'],
    ]);

    banned.add('bob b');
    const seen: unknown[] = [];
    bob.room.timeline(messages, { last: 1000 }).subscribe(() => seen.push(...bob.texts()));
    await expectSleep(object, 20_000);
    await say(object, 'b', 'secret');
    await object.until(() => bob.room.getSnapshot().state === 'denied');
    expect(seen).toEqual([]);
  });

  it('end with a recheck, which wakes the object', async () => {
    const { object, banned } = await startWorld();
    const ann = viewOf(await object.connect('ann'), 'a');
    await expectSleep(object, 20_000);
    banned.add('ann a');
    await object.result(object.server.rooms.recheck({ user: 'ann' }));
    await object.until(() => ann.room.getSnapshot().state === 'denied', 1000);
    await expectSleep(object, 20_000);
    banned.clear();
    await object.result(object.server.rooms.recheck({ room: 'team/a' }));
    await object.until(() => ann.room.getSnapshot().state === 'joined', 1000);
  });

  it('need a new token if the old one has expired meanwhile', async () => {
    const { publicKey, privateKey } = generateKeyPairSync('ed25519');
    const keys = JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] });
    const { object } = await startWorld({
      config: { 'sasl.oauthbearer.jwks.endpoint.url': 'https://login.test/keys' },
    });
    vi.stubGlobal('fetch', async () => new Response(keys));
    // The same work without threads, which virtual time would not wait for.
    const check = vi
      .spyOn(crypto.subtle, 'verify')
      .mockImplementation(async (_algorithm, _key, signature, data) =>
        verify(null, data as Uint8Array, publicKey, signature as Uint8Array),
      );
    onTestFinished(() => check.mockRestore());
    const sign = async (): Promise<string> => {
      const parts = [{ alg: 'EdDSA' }, { exp: Math.floor(Date.now() / 1000) + 120 }];
      const text = parts
        .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
        .join('.');
      return `${text}.${signatureOf(null, Buffer.from(text), privateKey).toString('base64url')}`;
    };
    const only = await sign();
    const [ann, bob] = [
      viewOf(await object.connect('ann', sign), 'a'),
      viewOf(await object.connect('bob', async () => only), 'a'),
    ];
    await expectSleep(object, 2 * MINUTE_MS + 5000);
    await say(object, 'a', 'later');
    await object.until(() => ann.texts().length === 1 && !object.links[1]!.isOpen);
    expect([object.links[0]!.isOpen, bob.texts()]).toEqual([true, []]);
  });
});

describe('a page that does not read', () => {
  it('gets no more than a window, and the rest when it reads again', async () => {
    const { object } = await startWorld();
    const ann = viewOf(await object.connect('ann'), 'a');
    await object.wait(1000);
    const [link] = object.links;
    link!.isStalled = true;
    const said = Array.from({ length: 60 }, (_, n) => `${n}`.padEnd(100_000));
    for (const value of said) await say(object, 'a', value);
    const unreadBytes = link!.unread.reduce((sum, data) => sum + new Blob([data]).size, 0);
    expect(unreadBytes).toBeLessThan(1_300_000);
    link!.isStalled = false;
    link!.flush();
    await object.until(() => ann.texts().length === said.length);
    expect([ann.texts().every((text, at) => text === said[at]), object.links.length]).toEqual([
      true,
      1,
    ]);
  });
});

describe('an object that nobody uses', () => {
  it('wakes only to delete what has expired, and then never again', async () => {
    const brief = topic<string, string>('brief', { keep: { ms: HOUR_MS } });
    const app = defineApp({
      topics: [brief],
      authenticate: () => undefined,
      rooms: { a: { read: () => true } },
    });
    const object = await VirtualObject.start({ app });
    const room = () => object.server.rooms.room('a');
    await object.result(room().publish(brief, { value: 'soon gone' }));
    await expectSleep(object, 50 * MINUTE_MS);
    await object.wait(11 * MINUTE_MS);
    expect([object.instances, object.alarmAtMs]).toEqual([2, undefined]);
    expect(await object.result(room().read(brief))).toEqual([]);
  });
});

describe('durable actors', () => {
  const machineOf = (work: () => Promise<void>) =>
    createMachine({
      context: { rings: 0 },
      initial: 'quiet',
      states: {
        quiet: { on: { set: 'set', work: 'working' } },
        set: { after: { [HOUR_MS]: { target: 'quiet', actions: assign({ rings: 1 }) } } },
        working: { invoke: { src: fromPromise(work), onDone: 'quiet' } },
      },
    });

  it('wake the object for a timer, also after a crash', async () => {
    const bells = durable(
      'bell',
      machineOf(async () => {}),
    );
    const { object } = await startWorld({ actors: [bells] });
    const client = await object.connect('ann');
    const [first, second] = [bells.get(client, '1'), bells.get(client, '2')];
    for (const bell of [first, second]) bell.subscribe(() => {});
    await object.result(first.ask({ type: 'set' }));
    await expectSleep(object, HOUR_MS - MINUTE_MS);
    await object.wait(MINUTE_MS);
    await object.until(() => first.getSnapshot().context.rings === 1, 5000);

    await object.result(second.ask({ type: 'set' }));
    await object.result(client.close());
    await object.wait(100);
    object.crash();
    await object.wait(2 * MINUTE_MS);
    await expectSleep(object, 50 * MINUTE_MS);
    const { instances } = object;
    await object.wait(10 * MINUTE_MS);
    expect(object.instances).toBe(instances + 1);
    const again = bells.get(await object.connect('ann'), '2');
    expect((await object.result(again.load())).context.rings).toBe(1);
    expect(object.logged).toEqual([]);
  });

  it('get a timer that a deploy adds to their state, when the object wakes for something else', async () => {
    const bellsWith = (set: object) =>
      durable('bell', createMachine({ initial: 'set', states: { set, rung: {} } }));
    const [before, after] = [bellsWith({}), bellsWith({ after: { [HOUR_MS]: 'rung' } })];
    const { object } = await startWorld({ actors: [before] });
    const client = await object.connect('ann');
    await object.result(before.get(client, '1').ask({ type: 'begin' }));
    await object.result(client.close());
    await object.wait(5 * MINUTE_MS);
    const rooms = { 'bell/:id': { read: () => true } };
    object.deploy({
      app: defineApp({
        topics: [messages, tasks],
        actors: [after],
        authenticate: () => ({ id: 'ann' }),
        rooms,
      }),
    });
    const again = await object.connect('ann');
    await object.wait(2 * HOUR_MS);
    expect((await object.result(after.get(again, '1').load())).value).toBe('rung');
  });

  it('keep it awake while a promise runs, and get no host when it wakes for something else', async () => {
    let finish: (() => void) | undefined;
    const work = vi.fn<() => Promise<void>>(
      () => new Promise<void>((resolve) => (finish = resolve)),
    );
    const bells = durable('bell', machineOf(work));
    const { object } = await startWorld({ actors: [bells] });
    const bell = bells.get(await object.connect('ann'), '1');
    bell.subscribe(() => {});
    await object.result(bell.ask({ type: 'work' }));
    await object.wait(5 * MINUTE_MS);
    finish!();
    await object.until(() => bell.getSnapshot().value === 'quiet');
    expect([work.mock.calls.length, object.instances]).toEqual([1, 1]);

    const endOfStates = async (): Promise<unknown> => {
      const bus = await object.server.rooms.connect();
      return bus.admin.listOffsets(bells.topics.state.name, 'latest').finally(() => bus.close());
    };
    const before = await object.result(endOfStates());
    await expectSleep(object, MINUTE_MS);
    await say(object, 'a', 'something else');
    await object.wait(5000);
    expect(await object.result(endOfStates())).toEqual(before);
  });
});
