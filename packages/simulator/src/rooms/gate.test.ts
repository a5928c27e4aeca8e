/** Tests every writer against every kind of bad value. */
import { topic } from '@odradek/client';
import { withVersion } from '@odradek/client/versions';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { mutation } from '@odradek/rooms';
import { defineApp } from '@odradek/rooms/app';
import { ParsedJson, type StreamVisit } from '@odradek/rooms/server';
import { encodeContent } from '@odradek/rooms/wire';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { numbers } from '../testing/test-app.ts';
import { startBoard } from '../testing/test-board.ts';
import { startUserWorld, verdictOn } from '../testing/user-world.ts';
import { outcomeOf } from '../testing/stream-world.ts';
import { WirePage } from '../testing/wire-page.ts';

const ROOM = 'team';
const FIRST = { text: 'first' };
const LONG = '9007199254740993';
const note = z.object({
  text: z.string(),
  id: z.number().optional(),
  list: z.array(z.object({ n: z.number() })).optional(),
  any: z.unknown().optional(),
});
const yes = (): boolean => true;

const parsed = (text: string): ParsedJson =>
  new ParsedJson(JSON.parse(text), utf8Encode(`{"value":${text}}`), 'value');

async function start(schema: z.ZodType | 'json' = note, versions: object = {}) {
  const options = { value: schema as 'json', partitions: 1, ...versions };
  const [events, rows] = [topic('events', options), topic('rows', { ...options, keep: 'latest' })];
  const change = mutation('change', {
    topic: rows,
    args: z.tuple([z.enum(['set', 'update']), z.string()]),
    run: (tx, [method, text]) => tx[method]('k', JSON.parse(text)),
  });
  const world = await startBoard(
    defineApp({
      topics: [events, rows],
      authenticate: (_, { token }) => ({ id: token! }),
      rooms: {
        [ROOM]: {
          read: yes,
          write: { events: yes, rows: yes },
          edit: { events: yes },
          streams: true,
        },
        called: { read: yes, mutations: [change] },
        news: { read: yes },
      },
      limits: { recordBytes: 1000, jsonDepth: 5 },
    }),
  );
  const server = world.servers[0]!.server!;
  const room = server.room(ROOM);
  const page = await WirePage.open(world, 'ann');
  let sequence = 0;
  const run = (work: Promise<unknown>): Promise<string> =>
    world.result(
      work.then(
        () => 'ok',
        (error) => error.problem ?? error.errorName ?? error.name,
      ),
    );
  const send = (
    to: string,
    text: string,
    {
      headers = withVersion([], 1),
      ...more
    }: { headers?: ReturnType<typeof withVersion>; removed?: [] } = {},
  ) => {
    const body = encodeContent({
      key: to === 'rows' ? 'k' : null,
      value: utf8Encode(text),
      headers,
    });
    page.send({ type: 'write', sequence: ++sequence, room: ROOM, topic: to, ...more }, body);
    return verdictOn(page, sequence);
  };
  const visit = async <T>(version: number | undefined, work: (it: StreamVisit) => Promise<T>) => {
    const identify = async () => ({ user: { id: 'ann' } });
    const opened = await server.streams.visit({
      topic: 'events',
      room: ROOM,
      purpose: 'write',
      version,
      identify,
    });
    return work(opened).finally(() => opened.end());
  };
  return {
    ...{ world, server, room, change, run, send },
    lastEvent: async () => (await world.result(room.read(events, { last: 1 })))[0]!,
    post: (text: string, version?: number) =>
      run(
        visit(version, (stream) =>
          stream.append({
            contentType: 'application/json',
            messages: [utf8Encode(text)],
            closes: false,
          }),
        ),
      ),
    async get(version?: number, offset = '-1') {
      const { body, next } = await world.result(visit(version, (stream) => stream.read(offset)));
      return { text: utf8Decode(body), next };
    },
    async bridge(to: string, text: string, version = 1): Promise<string> {
      const port = server.bridgePort();
      const given = {
        position: ++sequence,
        transaction: '',
        key: 'k',
        value: utf8Encode(text),
        version,
        author: null,
        isOfTable: false,
        hasMore: false,
      };
      const valid = await world.result(Promise.resolve(port.validate(ROOM, to, given)));
      return typeof valid === 'string'
        ? 'rejected'
        : run(port.logOf('db').write(ROOM, to, [valid]));
    },
    /** The text of the row or of the last event, as `read` passes it to the schema. */
    async stored(name: string): Promise<string> {
      const codec = server.app.topics.get(name)!.value;
      const { decode } = codec;
      codec.decode = utf8Decode;
      const [record] = await world.result(room.read<string>(name, { last: 1 }));
      codec.decode = decode;
      return record!.value;
    },
  };
}

type Site = Awaited<ReturnType<typeof start>>;
type Kind = 'page' | 'stream' | 'mutation' | 'code' | 'backend' | 'bridge';

async function editInPage({ send, lastEvent }: Site, text: string): Promise<string> {
  const { offset, timestampMs } = await lastEvent();
  return send('events', text, {
    headers: [{ key: 'odradek.replaces', value: utf8Encode(`${offset}@${timestampMs} `) }],
  });
}

const WRITERS: [Kind, string, 'events' | 'rows', (site: Site, text: string) => Promise<string>][] =
  [
    ['page', 'publishes', 'events', ({ send }, text) => send('events', text)],
    ['page', 'publishes', 'rows', ({ send }, text) => send('rows', text)],
    ['page', 'updates', 'rows', ({ send }, text) => send('rows', text, { removed: [] })],
    ['page', 'edits', 'events', editInPage],
    ['stream', 'appends', 'events', ({ post }, text) => post(text)],
    [
      'mutation',
      'sets',
      'rows',
      ({ run, room, change }, text) => run(room.mutate(change, ['set', text])),
    ],
    [
      'mutation',
      'updates',
      'rows',
      ({ run, room, change }, text) => run(room.mutate(change, ['update', text])),
    ],
    [
      'code',
      'publishes',
      'events',
      ({ run, room }, text) => run(room.publish('events', { value: JSON.parse(text) })),
    ],
    [
      'code',
      'publishes',
      'rows',
      ({ run, room }, text) => run(room.publish('rows', { key: 'k', value: JSON.parse(text) })),
    ],
    [
      'code',
      'updates',
      'rows',
      ({ run, room }, text) => run(room.update('rows', 'k', JSON.parse(text))),
    ],
    [
      'code',
      'edits',
      'events',
      async ({ run, room, lastEvent }, text) =>
        run(room.edit('events', await lastEvent(), JSON.parse(text))),
    ],
    [
      'backend',
      'publishes',
      'events',
      ({ run, room }, text) => run(room.publish('events', { value: parsed(text) })),
    ],
    [
      'backend',
      'publishes',
      'rows',
      ({ run, room }, text) => run(room.publish('rows', { key: 'k', value: parsed(text) })),
    ],
    [
      'backend',
      'updates',
      'rows',
      ({ run, room }, text) => run(room.update('rows', 'k', parsed(text))),
    ],
    ['bridge', 'brings', 'events', ({ bridge }, text) => bridge('events', text)],
    ['bridge', 'brings', 'rows', ({ bridge }, text) => bridge('rows', text)],
  ];

/** For each bad value, the name of its refusal or the text that is stored. */
function casesOf(kind: Kind, to: string): Record<string, [sent: string, outcome: string]> {
  const isUser = kind === 'page' || kind === 'stream';
  const refusal = (name: string): string =>
    kind === 'bridge'
      ? 'rejected'
      : kind !== 'stream'
        ? name
        : name === 'RecordTooLarge'
          ? 'TooLarge'
          : 'Invalid';
  const mismatch = refusal('SchemaMismatch');
  const dropped = (text: string): string => (isUser ? mismatch : text);
  const invalid = kind === 'code' || kind === 'backend' ? mismatch : refusal('InvalidRecord');
  const large = `"${'x'.repeat(1000)}"`;
  const id = kind === 'code' || kind === 'mutation' ? Number(LONG) : LONG;
  return {
    'a wrong type': ['{"text":1}', mismatch],
    'an unknown field': ['{"text":"a","hash":1}', dropped('{"text":"a"}')],
    'a nested one': [
      '{"text":"a","list":[{"n":1},{"n":2,"hash":{"a":1}}]}',
      dropped('{"text":"a","list":[{"n":1},{"n":2}]}'),
    ],
    'one named as the prototype': ['{"text":"a","__proto__":{"a":1}}', dropped('{"text":"a"}')],
    'many of them': [
      `{"text":"a",${numbers(90).map((n) => `"f${n}":1`)}}`,
      dropped('{"text":"a"}'),
    ],
    'a large one': [
      `{"text":"a","hash":${large}}`,
      isUser ? refusal('RecordTooLarge') : '{"text":"a"}',
    ],
    'too many levels': ['{"text":"a","any":[[[[[]]]]]}', invalid],
    'too many bytes': [
      `{"text":${large}}`,
      isUser || to === 'rows' ? refusal('RecordTooLarge') : `{"text":${large}}`,
    ],
    // A bridge makes a string of it, which this schema refuses.
    'a long integer': [
      `{"text":"a","id":${LONG}}`,
      kind === 'bridge' ? 'rejected' : `{"text":"a","id":${id}}`,
    ],
    'that and an unknown field': [
      `{"hash":1,"text":"a","id":${LONG}}`,
      kind === 'bridge' ? 'rejected' : dropped(`{"text":"a","id":${id}}`),
    ],
    // A database's JSON has no name twice.
    ...(kind !== 'bridge' && {
      'a name twice': ['{"text":"b","text":"a"}', isUser ? invalid : '{"text":"a"}'],
    }),
  };
}

it.each(WRITERS)('checks the values when %s %s %s', async (kind, _, to, write) => {
  const site = await start();
  for (const [name, [sent, outcome]] of Object.entries(casesOf(kind, to))) {
    await site.run(site.room.publish(to, { key: 'k', value: FIRST }));
    expect([name, await write(site, sent), await site.stored(to)]).toEqual(
      outcome.startsWith('{') ? [name, 'ok', outcome] : [name, outcome, JSON.stringify(FIRST)],
    );
  }
});

it("lets a page's write wait out an outage in the schema, but not a text that reads like one", async () => {
  let failures = 2;
  const validate = async (value: unknown) =>
    failures-- > 0 ? Promise.reject(new Error('fetch failed')) : { value };
  const { send } = await start({
    '~standard': { version: 1, vendor: 'test', validate },
  } as unknown as z.ZodType);
  expect(await send('events', '{"text":"a"}')).toBe('ok');
  expect(await send('events', 'db down')).toBe('SchemaMismatch');
});

describe("the app's own writes", () => {
  it('may have a large row where pages only read', async () => {
    const { server, run } = await start();
    const row = { key: 'k', value: { text: 'x'.repeat(2000) } };
    expect(await run(server.room('news').publish('rows', row))).toBe('ok');
    expect(await run(server.room('called').publish('rows', row))).toBe('RecordTooLarge');
  });

  it('wait for a schema that is slower than a rule may be', async () => {
    const slow = (): Promise<boolean> =>
      new Promise((resolve) =>
        site.server.bridgePort().clock.setTimeout(() => resolve(true), 6000),
      );
    const site: Site = await start(note.refine(slow));
    expect(await site.run(site.room.publish('events', { value: FIRST }))).toBe('ok');
  });

  it('keep the fields that the schema renames, whatever values those take', async () => {
    let runs = 0;
    const schema = z
      .object({
        a: z.object({ b: z.string() }),
        flag: z.coerce.boolean(),
        spare: z.string().optional(),
      })
      .transform(({ a, flag }) => ({ name: a.b, isOn: flag, run: ++runs }));
    const { room, run, bridge, stored } = await start(schema);
    for (const flag of [true, false]) {
      const sent = { a: { b: 'x', hash: 1 }, flag, spare: 's', hash: 2 };
      await bridge('rows', JSON.stringify(sent));
      expect(JSON.parse(await stored('rows'))).toEqual({ a: { b: 'x' }, flag, spare: 's' });
    }
    await run(room.publish('rows', { key: 'k', value: { a: { b: 'y' }, flag: true, hash: 1 } }));
    expect(await stored('rows')).toBe('{"a":{"b":"y"},"flag":true}');
  });

  it('lose an unknown field behind hundreds of renamed ones', async () => {
    const item = z.object({ a: z.number() }).transform(({ a }) => ({ b: a }));
    const { room, run, stored } = await start(z.record(z.string(), item));
    const items = Object.fromEntries(numbers(200).map((a) => [`k${a}`, { a }]));
    await run(room.publish('events', { value: { ...items, last: { a: 1, hash: 1 } } }));
    expect(JSON.parse(await stored('events'))).toEqual({ ...items, last: { a: 1 } });
  });

  it('keep the digits of long numbers that a mutation reads and writes back', async () => {
    const { server, room, run, send, stored } = await start();
    const rows = server.app.topics.get('rows') as Site['change']['topic'];
    const moveTo = mutation('moveTo', {
      topic: rows,
      args: z.string(),
      async run(tx, key) {
        const row = (await tx.get('k')) as object;
        await tx.delete('k');
        await tx.set(key, { ...row, text: key });
      },
    });
    const fields = `"id":${LONG},"list":[{"n":-${LONG}1}]`;
    const fraction = '"any":0.12345678901234567890123';
    await send('rows', `{"text":"a",${fields},${fraction}}`);
    await run(room.mutate(moveTo, 'k'));
    expect(await stored('rows')).toBe(`{"text":"k",${fields},${fraction}}`);
    await run(room.mutate(moveTo, 'other'));
    expect(await stored('rows')).toContain(`{"text":"other",${fields},`);
  });

  it('leave an unknown field that the row already has', async () => {
    const { server, room, run, change, stored } = await start();
    const old = {
      position: 1,
      transaction: '',
      key: 'k',
      value: utf8Encode('{"text":"a","old":1}'),
      version: 1,
      author: null,
      isOfTable: false,
      hasMore: false,
    };
    await run(server.bridgePort().logOf('db').write(ROOM, 'rows', [old]));
    await run(room.update('rows', 'k', { text: 'b', hash: 1 }));
    await run(room.mutate(change, ['update', '{"id":1,"hash":1}']));
    expect(await stored('rows')).toBe('{"text":"b","old":1,"id":1}');
  });
});

describe('a stream', () => {
  const inCents = {
    version: 2,
    migrate: { 2: { convert: { price: (euros: number) => euros * 100 } } },
  };

  it('is read in one version, and written in the one that a request names', async () => {
    const { post, get } = await start('json', inCents);
    const first = `{"price":9,"id":${LONG}}`;
    expect([
      await post(first, 1),
      await post('{"price":900}', 2),
      await post('{"price":900}'),
      await post('{}', 3),
    ]).toEqual(['ok', 'ok', 'Invalid', 'Unavailable']);
    expect((await get()).text).toBe(`[{"price":900,"id":${LONG}},{"price":900}]`);
    const { text, next } = await get(1);
    expect(text).toBe(`[${first}]`);
    await expect(get(1, next)).rejects.toMatchObject({ problem: 'Conflict' });
  });

  it.each<[string, z.ZodType | 'json', unknown, string]>([
    ['has a former name', 'json', { rename: { a: 'b' } }, '{"b":1}'],
    ['only gains a field', 'json', { add: { b: 2 } }, '{"a":1,"b":2}'],
    [
      'does not fit the present schema',
      z.object({ a: z.string() }),
      { convert: { a: String } },
      '{"a":"1"}',
    ],
  ])(
    'takes a message without a version as the first if it %s',
    async (_, schema, migration, read) => {
      const { post, get } = await start(schema, { version: 2, migrate: { 2: migration } });
      expect([await post('{"a":1}'), (await get()).text]).toEqual(['ok', `[${read}]`]);
    },
  );

  it('stops at a message that is newer than the server, and says how to skip it', async () => {
    const { bridge, post, get } = await start('json');
    await bridge('events', '1', 2);
    await post('2');
    const error = await get().catch((cause) => cause);
    expect(error.problem).toBe('Unavailable');
    expect((await get(undefined, error.message.split(' ').at(-1))).text).toBe('[2]');
  });

  it('takes no more at once than a page may send', async () => {
    const { world, stream } = await startUserWorld({ limits: { user: { recordsPerSecond: 2 } } });
    const post = (count: number) => world.result(outcomeOf(stream('ann').append(numbers(count))));
    expect([await post(21), await post(15), await post(15), await post(5)]).toEqual([
      'TooLarge',
      'ok',
      'RateLimited',
      'ok',
    ]);
    await world.wait(10_000);
    expect(await post(20)).toBe('ok');
  });
});

describe('a schema that converts its own output again', () => {
  const euros = z.number().transform((cents) => cents / 100);
  const Priced = z.object({
    price: euros,
    text: z.string(),
    list: z.array(z.object({ fee: euros })),
  });
  const STORED = { price: 1200, text: 'a', list: [{ fee: 100 }, { fee: 200 }] };
  const REFUSED = 'SchemaMismatch';

  it.each<[string, object, string]>([
    ['a value as it was read', { price: 12 }, REFUSED],
    ['moved items as they were read', { list: [{ fee: 300 }, { fee: 1 }] }, REFUSED],
    ['the stored input', { text: 'b' }, 'ok'],
    ['other input', { price: 1300, list: [{ fee: 200 }] }, 'ok'],
  ])('decides about %s', async (_, fields, expected) => {
    const { room, run, send, stored, lastEvent } = await start(Priced);
    const value = { ...STORED, ...fields };
    const reset = () => run(room.publish('rows', { key: 'k', value: STORED }));
    await run(room.publish('events', { value: STORED }));
    expect(await run(room.edit('events', await lastEvent(), value))).toBe(expected);
    await reset();
    expect(await run(room.publish('rows', { key: 'k', value }))).toBe(expected);
    await reset();
    expect(await send('rows', JSON.stringify(value))).toBe(expected);
    expect(JSON.parse(await stored('rows'))).toEqual(expected === 'ok' ? value : STORED);
  });

  it.each<[string, z.ZodType, unknown, number]>([
    ['cents', euros, 1250, 1],
    ['whole cents', z.int().transform((cents) => cents / 100), 1250, 1],
    ['a trimmed text', z.string().trim(), ' a ', 0],
    ['a rounded number', z.number().transform(Math.round), 1.5, 0],
  ])(
    'is reported once, also at a new record, or not at all: %s',
    async (_, price, value, count) => {
      const { world, send } = await start(z.object({ price }));
      for (const to of ['events', 'events'])
        expect(await send(to, JSON.stringify({ price: value }))).toBe('ok');
      const logged = world.trace
        .lastLines('s1')
        .map(({ text }) => text)
        .join('\n');
      expect(logged.split('is converted twice').length - 1).toBe(count);
    },
  );

  it('takes a field that an update names for input, but not the parts of a list', async () => {
    const { room, run, send, stored } = await start(Priced);
    await run(room.publish('rows', { key: 'k', value: STORED }));
    expect(await run(room.update('rows', 'k', { list: [{ fee: 1 }] }))).toBe(REFUSED);
    expect(await send('rows', '{"list":[{"fee":1}]}', { removed: [] })).toBe(REFUSED);
    expect(await send('rows', '{"price":12}', { removed: [] })).toBe('ok');
    expect(JSON.parse(await stored('rows'))).toEqual({ ...STORED, price: 12 });
  });
});

describe('a schema that renames more fields than the server tries', () => {
  const Item = z.object({ a: z.number() }).transform(({ a }) => ({ b: a }));
  const Named = z.object({ b: z.number() }).transform(({ b }) => ({ c: b }));
  const unlisted = (schema: z.ZodType): z.ZodType =>
    ({ '~standard': { ...schema['~standard'], jsonSchema: undefined } }) as never;
  const itemsUpTo = (count: number): object =>
    Object.fromEntries(Array.from({ length: count }, (_, at) => [at, { a: 1 }]));
  const schema = z.object({ items: z.record(z.string(), Item), last: z.object({ it: Named }) });

  it.each([schema, unlisted(schema)])(
    'stores no unknown field of a renamed name',
    async (value) => {
      const { bridge, stored } = await start(value);
      const known = { items: itemsUpTo(300), last: { it: { b: 1 } } };
      const text = JSON.stringify({ ...known, last: { it: { b: 1, a: 'secret' } } });
      expect(await bridge('events', text)).toBe('ok');
      expect(JSON.parse(await stored('events'))).toEqual(known);
    },
  );

  it('refuses a value in which it cannot try them all', async () => {
    const names = Array.from({ length: 1200 }, (_, at) => at.toString(36));
    const validate = (it: Record<string, unknown>) => {
      const values = names.map((name) => it[name]);
      return values.every((one) => one === 1)
        ? { value: { values } }
        : { issues: [{ message: '' }] };
    };
    const { room, run } = await start({ '~standard': { version: 1, validate } } as never);
    const value = Object.fromEntries([...names, 'secret'].map((name) => [name, 1]));
    expect(await run(room.publish('events', { value }))).toBe('SchemaMismatch');
  });
});
