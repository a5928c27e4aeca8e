import { topic } from '@odradek/client';
import { lifted, withVersion, type Migration } from '@odradek/client/versions';
import { seededRandom, seeds } from '@odradek/ports/testing';
import { utf8Decode, utf8Encode } from '@odradek/protocol/core';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { defineApp } from '../../app/define-app.ts';
import { refuse } from '../../app/refusal.ts';
import { digestTimeOf } from '../../records/digest.ts';
import { withoutHidden } from '../../records/hidden-fields.ts';
import { VIEW_HEADER, recordKeyOf } from '../../records/keys.ts';
import { LogRecord, textHeader } from '../log/log-record.ts';
import { sightOf, viewOf } from './views.ts';

const Order = z.object({ id: z.number(), price: z.number().optional() });
const StrictOrder = z3.object({ id: z3.number(), price: z3.number().optional() }).strict();

const rowOf = (json = '{"id":1,"price":2}', version = 1): LogRecord =>
  new LogRecord({
    ...{ offset: 1, timestampMs: 1, key: recordKeyOf('firm', 'a'), value: utf8Encode(json) },
    headers: withVersion([textHeader('trace', 'x')], version),
  });

/** The same schema, as a library without Standard JSON Schema has it. */
const unlisted = (schema: z.ZodType): z.ZodType =>
  ({ '~standard': { ...schema['~standard'], jsonSchema: undefined } }) as never;

/** Its error does not tell what it accepts. */
const silentEnum = (members: string[]) => z.string().refine((it) => members.includes(it));

const NO_SCHEMA = 'json' as never;

const start = (rule: () => unknown, value: z.ZodType = Order, ...migrations: Migration[]) =>
  startIndexed(undefined, rule, value, ...migrations);

function startIndexed(
  indexes: Record<string, string[]> | undefined,
  rule: () => unknown,
  value: z.ZodType,
  ...migrations: Migration[]
) {
  const migrate = Object.fromEntries(migrations.map((it, at) => [at + 2, it]));
  const versions = migrations.length > 0 && { version: migrations.length + 1, migrate };
  const app = defineApp({
    topics: [topic('work', { keep: 'latest', value, indexes, ...versions } as never)],
    authenticate: () => undefined,
    rooms: { firm: { read: () => true, view: { work: rule as () => true } } },
  });
  const warn = vi.fn<(message: string) => void>();
  // unreviewed-migrations.test.ts has the warning that comes before any trial.
  const warnings = {
    warn: (...all: [string]) => void (all[0].includes('reviewedVersion') || warn(...all)),
  };
  const show = (row = rowOf(), id = 'ann', table = '') =>
    viewOf({ app, warnings } as never, { id }, 'firm', 'work', table)!(row);
  const text = (json: string, version = 1): string | undefined => {
    const shown = show(rowOf(json, version));
    return shown && utf8Decode(shown.value!);
  };
  /** The value that a page shows. */
  const seen = (json: string): unknown => {
    const shown = show(rowOf(json))!;
    return withoutHidden(app.topics.get('work')!.value.decode(shown.value!, true), shown);
  };
  return { services: { app, warnings } as never, show, warn, text, seen };
}

describe('a view', () => {
  it('shows nothing in a room that the app lacks, and no tombstone or record without a key', () => {
    const { services, show, warn } = start(() => true);
    expect(viewOf(services, { id: 'ann' }, 'shop', 'work', '')!(rowOf())).toBeUndefined();
    expect(show(rowOf().with({ value: null }))).toBeUndefined();
    expect(show(rowOf().with({ key: null }))).toBeUndefined();
    expect(warn).not.toHaveBeenCalled();
  });

  it('keeps eight different parts of a record for further users', () => {
    let choice = 0;
    const { show } = start(() => ({ only: [`field${choice}`] }), NO_SCHEMA);
    const row = rowOf();
    const areKept: boolean[] = [];
    for (; choice < 9; choice++) areKept.push(show(row) === show(row, 'bob'));
    expect(areKept.indexOf(false)).toBe(8);
  });

  it.each<[object, boolean | undefined]>([
    [{ except: [] }, undefined],
    [{ except: ['price'] }, true],
    [{ only: [] }, true],
    [{ only: ['price'] }, false],
  ])('says whether %j hides a field that the row lacks', (verdict, expected) => {
    const { services } = start(() => verdict, NO_SCHEMA);
    const sight = sightOf(services, { id: 'ann' }, 'firm', 'work', '')!(rowOf('{"id":1}'))!;
    expect(sight.hides?.('price')).toBe(expected);
  });

  it('gives the same text another digest in each version of the topic', () => {
    const timeIn = (...migrations: Migration[]): number =>
      digestTimeOf(start(() => ({ only: ['id'] }), Order, ...migrations).show()!);
    const add: Migration = { add: { price: 0 } };
    expect(new Set([timeIn(), timeIn(add), timeIn(add, add)]).size).toBe(3);
  });

  it('names the row and the error in a warning', () => {
    const error = new Error('no such team');
    const { show, warn } = start(() => {
      throw error;
    });
    show();
    show(rowOf('{}'));
    const details = { topic: 'work', room: 'firm', key: 'a' };
    expect(warn.mock.calls).toEqual([
      [expect.stringContaining('has failed'), { ...details, error }, 'work'],
      [expect.stringContaining('cannot read it'), expect.objectContaining(details), 'work'],
    ]);
  });

  it('hides the row if it has called refuse() without return', () => {
    const { show, warn } = start(() => (refuse('not for guests'), true));
    expect(show()).toBeUndefined();
    expect(warn).toHaveBeenCalledOnce();
  });

  it('shows fields with their own text, and parses a record once for all users', () => {
    const check = vi.fn<() => boolean>(() => true);
    const { show } = start(() => ({ only: ['id'] }), Order.refine(check));
    const row = rowOf('{"id":9007199254740993,"price":2}');
    const shown = show(row)!;
    expect(utf8Decode(shown.value!)).toBe('{"id":9007199254740993}');
    expect(shown.headers.map(({ key }) => key)).toEqual([VIEW_HEADER]);
    check.mockClear();
    expect(show(row, 'bob')).toBe(shown);
    expect(check).not.toHaveBeenCalled();
  });

  it('hides a field that it names as the schema has renamed it', () => {
    const { show } = start(
      () => ({ except: ['euros'] }),
      Order.transform(({ id, price }) => ({ id, euros: price })),
    );
    expect(utf8Decode(show()!.value!)).toBe('{"id":1}');
  });

  it.each<[() => unknown, string]>([
    [() => JSON.parse('{'), 'has failed'],
    [async () => true, 'has failed'],
    [() => Promise.reject(new Error('late')), 'has failed'],
    [() => undefined, 'has failed'],
    [() => 'yes', 'has failed'],
    [() => ({ except: 'price' }), 'has failed'],
    [() => ({ only: ['id'], except: [] }), 'has failed'],
    [() => ({ except: ['id'] }), 'make the field optional'],
  ])('hides the row and warns for %s', (rule, warning) => {
    const { show, warn } = start(rule);
    expect(show()).toBeUndefined();
    expect(warn.mock.calls[0]![0]).toContain(warning);
  });

  it.each([
    ['a schema', Order],
    ['a strict schema', Order.strict()],
    ['a strict schema that lists no fields', unlisted(Order.strict())],
    ['a strict schema of Zod 3', StrictOrder as never],
    ['a strict schema with a transform', StrictOrder.transform((it) => it) as never],
    [
      'a schema that lists no fields',
      { '~standard': { ...Order['~standard'], jsonSchema: undefined } } as never,
    ],
  ])('tells a misspelt field from a missing one by %s', (_, schema) => {
    const { show, warn } = start(() => ({ except: ['prices'] }), schema);
    expect(show()).toBeUndefined();
    expect(warn.mock.calls[0]![0]).toContain('names a field');
    expect(start(() => ({ except: ['price'] }), schema).show(rowOf('{"id":1}'))).toBeDefined();
  });

  it('may name a field of another member of a union', () => {
    const schema = z.union([Order, z.object({ note: z.string().optional() })]);
    expect(start(() => ({ except: ['note'] }), schema).show()).toBeDefined();
  });

  it.each([
    z3.union([StrictOrder, z3.object({ to: z3.string(), note: z3.string().optional() }).strict()]),
    z3.record(z3.number().min(1)),
    unlisted(Order.catchall(z.object({ text: z.string() }))),
  ])('takes no name for misspelt that other rows can have: %#', (schema) => {
    expect(start(() => ({ except: ['note'] }), schema as never).show()).toBeDefined();
  });

  it('hides the row for a path into a field, also without a schema', () => {
    const { show } = start(() => ({ except: ['home.phone'] }), 'json' as never);
    expect(show(rowOf('{"home":{"phone":1}}'))).toBeUndefined();
    expect(utf8Decode(show(rowOf('{"home.phone":1}'))!.value!)).toBe('{}');
  });

  it('hides what it cannot read', () => {
    const { show, warn } = start(() => true);
    expect(show()).toBeDefined();
    for (const row of [rowOf('{}'), rowOf('{'), rowOf(undefined, 2)])
      expect(show(row)).toBeUndefined();
    expect(warn).toHaveBeenCalledTimes(3);
    expect(show(rowOf(), 'ann', 'unknown')).toBeUndefined();
    expect(
      start(
        () => true,
        Order.refine(async () => true),
      ).show(),
    ).toBeUndefined();
  });
});

describe.each([
  ['with', (schema: z.ZodType) => schema],
  ['without', unlisted],
])('%s JSON Schema', (_, as) => {
  const Item = z.object({ id: z.number() });

  it.each([true, { except: ['price'] }, { only: ['id', 'home', 'items', 'salary'] }])(
    'the view %j shows no field that the schema lacks',
    (verdict) => {
      const schema = Order.extend({ home: Item.nullable(), items: z.array(Item) });
      const { text } = start(() => verdict, as(schema));
      expect(
        text(
          '{"id":1.0000000000000001,"salary":5,"__proto__":6,"home":{"id":2,"pin":7},"items":[{"id":3},{"id":4,"pin":8}]}',
        ),
      ).toBe('{"id":1.0000000000000001,"home":{"id":2},"items":[{"id":3},{"id":4}]}');
    },
  );

  it('a view keeps the input of a schema that renames fields', () => {
    const schema = z
      .object({ first_name: z.string(), cents: z.number().default(0), home: Item })
      .transform((it) => ({ name: it.first_name, euros: it.cents / 100, address: it.home }));
    const { text } = start(() => true, as(schema));
    for (const id of [1, 2])
      expect(text(`{"first_name":"A","cents":0,"salary":5,"home":{"id":${id},"pin":7}}`)).toBe(
        `{"first_name":"A","cents":0,"home":{"id":${id}}}`,
      );
  });

  it('a view drops a field that only another member of a union has', () => {
    const schema = z.discriminatedUnion('kind', [
      z.object({ kind: z.literal('a') }),
      z.object({ kind: z.literal('b'), salary: z.number() }),
    ]);
    const { text } = start(() => true, as(schema));
    expect(text('{"kind":"b","salary":5}')).toBe('{"kind":"b","salary":5}');
    expect(text('{"kind":"a","salary":5}')).toBe('{"kind":"a"}');
  });

  it.each([
    ['a default', z.number().default(0)],
    ['a fallback', z.number().catch(0)],
  ])('a hidden field with %s is absent, whether or not the row has it', (_name, price) => {
    const schema = Item.extend({ price, done: z.boolean().default(false) }).transform((it) => ({
      ...it,
      label: `order ${it.id}`,
    }));
    for (const verdict of [{ except: ['price'] }, { only: ['id', 'done'] }]) {
      const { seen, show } = start(() => verdict, as(schema));
      expect(seen('{"id":1,"price":2}')).toStrictEqual({ id: 1, done: false, label: 'order 1' });
      expect(show(rowOf('{"id":1}'))!.encoded).toEqual(show(rowOf())!.encoded);
    }
  });

  it.each(['cents', 'euros'])('a default is not shown under a new name if %s is hidden', (name) => {
    const schema = Item.extend({ cents: z.number().default(0) }).transform(({ id, cents }) => ({
      id,
      euros: cents / 100,
    }));
    const { seen } = start(() => ({ except: [name] }), as(schema));
    expect(seen('{"id":1,"cents":200}')).toStrictEqual({ id: 1 });
  });

  it.each<[string, z.ZodType]>([
    ['does not declare', Order],
    ['declares', Order.extend({ total: z.number().optional(), isPriced: z.boolean().optional() })],
  ])('a stored value from a hidden field is not sent if the schema %s it', (_name, input) => {
    const schema = (input as typeof Order).transform((it) => ({
      ...it,
      total: (it.price ?? 0) * 2,
      isPriced: it.price !== undefined,
    }));
    const { text } = start(() => ({ except: ['price'] }), as(schema));
    expect(text('{"id":1,"price":21,"total":42,"isPriced":true}')).toBe('{"id":1}');
    expect(text('{"id":1,"total":0,"isPriced":false}')).toBe('{"id":1}');
  });

  it('a stored value from a hidden field is not sent within a list, or in a required field', () => {
    const schema = Order.extend({ items: z.array(Item), total: z.number() }).transform((it) => ({
      ...it,
      items: it.items.map((item) => ({ ...item, share: it.price ?? 0 })),
      total: it.price ?? 0,
    }));
    const { text } = start(() => ({ except: ['price'] }), as(schema));
    expect(text('{"id":1,"price":21,"items":[{"id":2,"share":21}],"total":21}')).toBe(
      '{"id":1,"items":[{"id":2}],"total":0}',
    );
  });

  it('a field that the schema converts with a hidden one keeps its input', () => {
    const schema = Order.transform((it) => ({ ...it, id: it.id * (it.price ?? 2) }));
    const { text } = start(() => ({ except: ['price'] }), as(schema));
    expect(text('{"id":1,"price":21}')).toBe('{"id":1}');
  });

  it.each<[string, (price: number | undefined) => object]>([
    ['undefined', (euros) => ({ euros })],
    ['absent', (euros) => (euros === undefined ? {} : { euros })],
  ])('rows look the same with and without a renamed hidden field that is %s', (_name, rename) => {
    const schema = Order.extend({ old_note: z.string().optional() }).transform((it) => ({
      id: it.id,
      note: it.old_note,
      ...rename(it.price),
    }));
    const { text } = start(() => ({ except: ['euros'] }), as(schema));
    expect(text('{"id":1,"old_note":"a"}')).toBe('{"id":1}');
    expect(text('{"id":1,"old_note":"a","price":2}')).toBe('{"id":1}');
    expect(start(() => ({ except: ['euro'] }), as(schema)).text('{"id":1}')).toBeUndefined();
  });

  it('a retired name in `except` works for the rows that have the field', () => {
    const { text } = start(() => ({ except: ['salary'] }), as(Order));
    expect(text('{"id":1,"salary":5}')).toBe('{"id":1}');
    expect(text('{"id":1}')).toBeUndefined();
  });
});

describe('a view that returns true', () => {
  it.each([
    ['a loose schema', Order.loose()],
    ['a record', z.record(z.string(), z.number())],
    ['no schema', NO_SCHEMA],
  ])('shows the stored record itself with %s', (_, schema) => {
    const row = rowOf('{"id":1,"salary":5}');
    expect(start(() => true, schema).show(row)).toBe(row);
  });

  it('runs the schema once for a row without unknown fields', () => {
    const convert = vi.fn<(it: { id: number }) => object>(({ id }) => ({ number: id }));
    const row = rowOf();
    expect(start(() => true, Order.transform(convert)).show(row)).toBe(row);
    expect(convert).toHaveBeenCalledOnce();
  });

  it("gives a trimmed row another digest, and keeps the writer's headers", () => {
    const row = rowOf('{"id":1,"salary":5}');
    const shown = start(() => true).show(row)!;
    expect(digestTimeOf(shown)).not.toBe(digestTimeOf(row));
    expect(shown.headers.map(({ key }) => key)).toEqual([VIEW_HEADER, 'trace']);
  });

  it('drops a stored field that the schema now computes', () => {
    const { text } = start(
      () => true,
      Order.transform((it) => ({ ...it, total: 0 })),
    );
    expect(text('{"id":1,"total":5}')).toBe('{"id":1}');
  });

  it('drops unknown fields in a format of the app', () => {
    const serde = {
      serialize: (value: unknown) => utf8Encode(`#${JSON.stringify(value)}`),
      deserialize: (bytes: Uint8Array): unknown => JSON.parse(utf8Decode(bytes).slice(1)),
    };
    const { text } = start(() => true, { serde, schema: Order } as never);
    expect(text('#{"id":1,"salary":5}')).toBe('#{"id":1}');
  });

  it.each<[string, Migration, string]>([
    ['removes a field', { remove: ['salary'] }, '{"id":1}'],
    ['drops a field', ({ id }) => ({ id }), '{"id":1}'],
    ['overwrites a field', { rename: { id: 'salary' } }, '{"salary":1}'],
    ['loses nothing', { rename: { salary: 'pay' }, add: { n: 0 } }, '{"id":1,"salary":5}'],
  ])('sends no more of an old row than it must if a migration %s', (_, migration, expected) => {
    expect(start(() => true, NO_SCHEMA, migration).text('{"id":1,"salary":5}')).toBe(expected);
  });
});

describe('the names of a view after migrations', () => {
  const Cost = z.object({ id: z.number(), cost: z.number().optional() });
  const schemas = [Cost, Cost.loose(), unlisted(Cost), NO_SCHEMA];
  const hidePrice = () => ({ except: ['price'] });

  it.each(['price', 'amount', 'cost'])('hide a field that was renamed twice as %s', (name) => {
    const renames: Migration[] = [{ rename: { price: 'amount' } }, { rename: { amount: 'cost' } }];
    for (const schema of schemas) {
      const { text, warn } = start(() => ({ except: [name] }), schema, ...renames);
      expect(text('{"id":1,"price":2}')).toBe('{"id":1}');
      expect(text('{"id":1,"amount":2}', 2)).toBe('{"id":1}');
      expect(text('{"id":1,"cost":2}', 3)).toBe('{"id":1}');
      expect(text('{"id":1}', 3)).toBe('{"id":1}');
      expect(warn).not.toHaveBeenCalled();
    }
  });

  it('hide both fields that have had a name, unless the schema requires the earlier one', () => {
    const rename = { rename: { price: 'cost' } };
    const row = '{"id":1,"cost":2,"price":3}';
    const textWith = (cost: z.ZodType) =>
      start(hidePrice, Order.extend({ cost }), rename).text(row, 2);
    expect(textWith(z.number().optional())).toBe('{"id":1}');
    expect(textWith(z.number())).toBe('{"id":1,"cost":2}');
  });

  it('may name a field that a migration has removed', () => {
    expect(start(hidePrice, Cost, { remove: ['price'] }).text('{"id":1}', 2)).toBe('{"id":1}');
  });

  it.each<[string, Migration]>([
    ['moves', ({ price, ...rest }) => ({ ...rest, cost: price })],
    ['copies', (row) => ({ ...row, cost: row.price })],
    ['adds', { add: { cost: (row) => row.price }, remove: ['price'] }],
  ])('hide the row if a function %s the field', (_, migration) => {
    for (const schema of schemas) {
      const { text, warn } = start(hidePrice, schema, migration);
      expect(text('{"id":1,"price":2}')).toBeUndefined();
      expect(warn.mock.calls[0]![0]).toContain('may have moved');
      expect(text('{"id":1,"cost":2}', 2)).toBeUndefined();
    }
  });

  const Wide = Cost.extend({ price: z.number().optional(), band: z.unknown().optional() });

  it.each<[string, Migration]>([
    ['copies it', (row) => ({ ...row, cost: row.price })],
    ['compares it', (row) => ({ ...row, band: row.price > 1000 ? 'high' : 'low' })],
    ['tells whether it is there', { add: { band: (row) => 'price' in row } }],
    ['changes another field', (row) => ({ ...row, id: row.id + (row.price ?? 0) })],
    ['moves a high one', (row) => (row.price > 1000 ? { id: row.id, cost: row.price } : row)],
  ])('hide old rows with any value if the schema has the field, and a function %s', (_, change) => {
    const { text, warn } = start(hidePrice, Wide, change);
    for (const row of ['{"id":1,"price":5000}', '{"id":1,"price":2}', '{"id":1}'])
      expect(text(row)).toBeUndefined();
    expect(warn.mock.calls[0]![0]).toContain('may have moved');
  });

  it('hide the row if a function moves just this value', () => {
    const migration: Migration = (row) => (row.price === 41 ? { id: 1, cost: row.price } : row);
    for (const schema of [Wide, NO_SCHEMA])
      expect(start(hidePrice, schema, migration).text('{"id":1,"price":41}')).toBeUndefined();
  });

  it('check a later row against a function that needs the fields of earlier rows', () => {
    const textWith = (field: string) =>
      start(hidePrice, NO_SCHEMA, (row) => ({ first: row.name.trim(), [field]: row.price })).text(
        '{"first":"a"}',
        2,
      );
    expect([textWith('price'), textWith('cost')]).toEqual(['{"first":"a"}', undefined]);
  });

  it('hide a later row with a value that a function would have moved', () => {
    const { text } = start(hidePrice, NO_SCHEMA, (row) =>
      row.price === 41 ? { id: row.id, cost: row.price } : row,
    );
    expect(text('{"id":1,"cost":41}', 2)).toBeUndefined();
  });

  it('hide the row if a function takes either of two hidden fields', () => {
    const view = () => ({ except: ['price', 'cost'] });
    const { text } = start(view, Wide, (row) => ({ ...row, band: row.price || row.cost }));
    expect(text('{"id":1,"price":5,"cost":5}')).toBeUndefined();
  });

  it('show the row if a function converts the field in its place, and adds others', () => {
    let ids = 0;
    const migration: Migration = (row) => ({ id: ++ids, price: +row.price.toFixed(), band: 'a' });
    const { text } = start(hidePrice, Wide, migration);
    expect(text('{"id":1,"price":2.5}')).toMatch(/^{"id":\d+,"band":"a"}$/);
  });

  it('hide the row if a function gives a name in `only` to a field that is not listed', () => {
    const swap: Migration = ({ title, secret }) => ({ name: title, title: secret });
    const stale = start(() => ({ only: ['title'] }), NO_SCHEMA, swap);
    for (const row of ['{"title":"a","secret":"b"}', '{"secret":"b"}'])
      expect(stale.text(row)).toBeUndefined();
    const present = start(() => ({ only: ['title', 'secret'] }), NO_SCHEMA, swap);
    expect(present.text('{"title":"a","secret":"b"}')).toBe('{"title":"b"}');
  });

  it('show a new field in `only`, whatever a function has computed it from', () => {
    const join: Migration = ({ first, last }) => ({ name: `${first} ${last}` });
    const { text } = start(() => ({ only: ['name'] }), NO_SCHEMA, join);
    expect(text('{"first":"a","last":"b"}')).toBe('{"name":"a b"}');
  });

  it('show the row if a function leaves the field alone, or its copy is hidden, too', () => {
    const { text } = start(hidePrice, NO_SCHEMA, (row) => ({ ...row, n: 0 }));
    expect(text('{"id":1,"price":2}')).toBe('{"id":1,"n":0}');
    expect(text('{"id":1}', 2)).toBe('{"id":1}');
    const both = start(
      () => ({ except: ['price', 'cost'] }),
      NO_SCHEMA,
      (row) => ({ ...row, cost: row.price }),
    );
    expect(both.text('{"id":1,"price":2}')).toBe('{"id":1}');
  });

  it('show no field that has taken a name in `only`, until the view lists the earlier one', () => {
    const rename = { rename: { title: 'name', secret: 'title' } };
    const row = '{"title":"a","secret":"b"}';
    const stale = start(() => ({ only: ['title'] }), NO_SCHEMA, rename);
    expect(stale.text(row)).toBe('{}');
    expect(stale.warn).toHaveBeenCalledOnce();
    const present = start(() => ({ only: ['name', 'title'] }), NO_SCHEMA, rename);
    expect(present.text(row)).toBe('{"name":"a","title":"b"}');
  });
});

describe('an old row whose migration reacts to some hidden values', () => {
  const Staff = z.object({
    id: z.number(),
    floor: z.number().optional(),
    parking: z.boolean().optional(),
    grade: z.unknown().optional(),
  });
  const GRADES = [undefined, null, 'clerk', 'director', 41, 5000, [], ['director'], { level: 3 }];
  type Row = Record<string, unknown>;

  it('is shown as without them, with a warning', () => {
    const migration: Migration = (row) =>
      row.grade === GRADES[3] ? { ...row, parking: true } : row;
    const { text, warn } = start(() => ({ except: ['grade'] }), Staff, migration);
    expect(text('{"id":1,"grade":"clerk"}')).toBe('{"id":1}');
    expect(warn).not.toHaveBeenCalled();
    expect(text('{"id":1,"grade":"director"}')).toBe('{"id":1}');
    expect(warn.mock.calls[0]![0]).toContain('for some values');
  });

  it('is hidden if an index has the real value, with a warning', () => {
    const migration: Migration = (row) => ({
      ...row,
      ...(row.grade === GRADES[3] && { parking: true, floor: 9 }),
    });
    const rule = () => ({ except: ['grade'] });
    const { text, warn } = startIndexed({ byParking: ['parking'] }, rule, Staff, migration);
    expect(text('{"id":1,"grade":"director"}')).toBeUndefined();
    expect(warn.mock.calls[0]![0]).toContain('may have moved');
    expect(text('{"id":1,"grade":"clerk"}')).toBe('{"id":1}');
  });

  it('is shown if an indexed field only differs because the clock has moved', () => {
    let calls = 0;
    const migration: Migration = (row) => ({ ...row, floor: Math.min(calls++, 1) });
    const { text } = startIndexed({ byFloor: ['floor'] }, hideGrade, Staff, migration);
    expect(text(DIRECTOR)).toBe('{"id":1,"floor":0}');
  });

  const promote: Migration = (row) =>
    row.grade === GRADES[3] ? { ...row, parking: true, floor: 9 } : row;
  const hideGrade = () => ({ except: ['grade'] });
  const DIRECTOR = '{"id":1,"grade":"director"}';

  it('has no real value for an index that begins with a hidden field', () => {
    const { text } = startIndexed({ byGrade: ['grade', 'parking'] }, hideGrade, Staff, promote);
    expect(text(DIRECTOR)).toBe('{"id":1}');
  });

  it('is hidden if the schema computes an indexed field from the real value', () => {
    const schema = Staff.transform((it) => ({ ...it, drives: it.parking === true }));
    const { text } = startIndexed({ byDriving: ['drives'] }, hideGrade, schema, promote);
    expect(text(DIRECTOR)).toBeUndefined();
  });

  it('is shown although the schema compares the replaced field with the hidden one', () => {
    const schema = Staff.refine((it) => it.grade !== GRADES[3] || it.parking === true);
    for (const verdict of [hideGrade(), { only: ['id', 'floor', 'parking'] }]) {
      const { text } = start(() => verdict, schema, promote);
      for (const grade of ['clerk', 'director'])
        expect(text(JSON.stringify({ id: 1, floor: 2, parking: false, grade }))).toBe(
          '{"id":1,"floor":2,"parking":false}',
        );
    }
  });

  it('is hidden with each value if the function reacts to a member of an enum', () => {
    const schema = Staff.extend({ grade: z.enum(['clerk', 'director']).optional() });
    const migration: Migration = (row) => ({ ...row, parking: row.grade === GRADES[3] });
    const { text } = start(() => ({ except: ['grade'] }), schema, migration);
    expect(text('{"id":1,"grade":"clerk"}')).toBeUndefined();
  });

  it('is shown if the function only checks the types of the hidden fields', () => {
    const Earlier = Order.extend({ price: z.number(), home: z.object({ zip: z.string() }) });
    const migration: Migration = (row) => Earlier.parse({ ...row });
    const { text } = start(() => ({ only: ['id'] }), Earlier.partial(), migration);
    expect(text('{"id":1,"price":2,"home":{"zip":"a"}}')).toBe('{"id":1}');
  });

  it.each(seeds(30))('looks the same with each of them, with seed %i', (seed) => {
    const random = seededRandom(seed);
    const pick = <T>(items: readonly T[]): T => items[random.uint32() % items.length]!;
    const raise = (row: Row): Row => ({ ...row, floor: Number(row.floor ?? 0) + 1 });
    const changes: unknown[] = [];
    const migrationOf = (): Migration => {
      const special = JSON.stringify(pick(GRADES));
      const reacts = pick<(row: Row) => boolean>([
        (row) => JSON.stringify(row.grade) === special,
        (row) => JSON.stringify({ ...row }.grade) === special,
        (row) => row.grade === 'director',
        (row) => Array.isArray(row.grade) && row.grade.length > 0,
        (row) => Object.keys(row).length > 3,
      ]);
      const change = pick<(row: Row) => Row>([
        (row) => ({ ...row, parking: true }),
        raise,
        (row) => ({ ...row, floor: undefined }),
        (row) => ({ ...row, grade: undefined }),
        (row) => ({ parking: row.parking, ...row }),
      ]);
      changes.push(change);
      return (row: Row) => (reacts(row) ? change(row) : row);
    };
    const verdict = pick([{ except: ['grade'] }, { only: ['id', 'floor', 'parking'] }]);
    const schema = pick([Staff, unlisted(Staff), NO_SCHEMA]);
    const { show } = start(() => verdict, schema, migrationOf(), migrationOf());
    for (const version of [1, 2, 3]) {
      const shown = GRADES.map((grade) =>
        show(rowOf(JSON.stringify({ id: 1, grade, floor: 2, parking: false }), version)),
      );
      // A later row may have the raised number already, and is then hidden.
      const mayBeRaised = changes.slice(0, version - 1).includes(raise);
      const forms = shown
        .filter((it) => it !== undefined || !mayBeRaised)
        .map((it) => it && [utf8Decode(it.value!), it.headers]);
      expect(forms).toEqual(forms.map(() => forms[0]));
    }
  });
});

describe('an old row whose migration checks a hidden value', () => {
  type Check = (value: unknown) => unknown;
  const isIban = (text: string): boolean => {
    const digits = (text.slice(4) + text.slice(0, 4)).replace(/[A-Z]/g, (it) =>
      String(parseInt(it, 36)),
    );
    return text.length > 14 && BigInt(digits) % 97n === 1n;
  };
  /** The schemas of hidden fields, each with two values that rows have. */
  const KINDS: [string, z.ZodType, unknown, unknown][] = [
    ['an e-mail address', z.email(), 'ann@firm.test', 'bob@shop.test'],
    ['a URL', z.url(), 'https://firm.test/', 'https://shop.test/b'],
    ['a date', z.iso.date(), '1990-01-02', '2001-12-31'],
    ['a time', z.iso.datetime(), '1990-01-02T00:00:00Z', '2001-12-31T10:00:00Z'],
    ['a phone number', z.e164(), '+4930123456', '+33123456789'],
    ['a hash', z.hash('sha256'), 'ab'.repeat(32), '12'.repeat(32)],
    ['an IBAN', z.string().refine(isIban), 'NL91ABNA0417164300', 'BE68539007547034'],
  ];
  /** Only a JSON Schema tells what these accept. */
  const DECLARED: typeof KINDS = [
    ['a long text', z.string().min(80), 'a'.repeat(80), 'b'.repeat(90)],
    ['a year', z.int().min(1900).max(2100), 1990, 2001],
    ['a list', z.array(z.email()).min(2), ['a@b.test', 'c@d.test'], ['e@f.test', 'g@h.test']],
    ['an object', z.object({ id: z.uuid() }), { id: uuidOf('1') }, { id: uuidOf('2') }],
    [
      'a code',
      z
        .string()
        .regex(/^K\d$/)
        .meta({ examples: ['K0', 'K9'] }),
      'K1',
      'K2',
    ],
  ];
  function uuidOf(digit: string): string {
    return 'xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx'.replaceAll('x', digit);
  }
  const Person = z.object({ name: z.string(), note: z.string().optional() });
  const VERDICTS = [{ except: ['secret'] }, { only: ['name', 'note'] }];

  /** What a user gets in each of several worlds that differ only in the hidden value. */
  function worldsOf(verdict: object, schema: z.ZodType, migration: Migration, secrets: unknown[]) {
    const { show, warn } = start(() => verdict, schema, migration);
    const shown = secrets.map((secret) =>
      show(rowOf(JSON.stringify({ name: 'a', note: 'n', secret }))),
    );
    const texts = shown.map((it) => it && utf8Decode(it.value!));
    return { shown, texts, warnings: warn.mock.calls.map(([message]) => message) };
  }

  const converting =
    (check: Check): Migration =>
    (row) => ({ ...row, secret: check(row.secret), name: row.name.toUpperCase() });
  const leaking =
    (check: Check): Migration =>
    (row) => ({ ...row, note: JSON.stringify(check(row.secret)) });
  const CONVERTED = '{"name":"A","note":"n"}';

  it.each([...KINDS, ...DECLARED])(
    'looks the same in two worlds if that is %s',
    (kind, type, ...secrets) => {
      const check: Check = (value) => type.parse(value);
      const schemas: z.ZodType[] = [Person.extend({ secret: type.optional() })];
      if (KINDS.some(([name]) => name === kind))
        schemas.push(Person.extend({ secret: z.string().optional() }), NO_SCHEMA);
      for (const schema of schemas)
        for (const verdict of VERDICTS) {
          const correct = worldsOf(verdict, schema, converting(check), secrets);
          expect(correct.texts).toEqual([CONVERTED, CONVERTED]);
          expect(correct.shown[0]!.encoded).toEqual(correct.shown[1]!.encoded);
          expect(correct.warnings).toEqual([]);
          const faulty = worldsOf(verdict, schema, leaking(check), secrets);
          expect(faulty.texts).toEqual([undefined, undefined]);
          expect(faulty.warnings[0]).toContain('may have moved');
        }
    },
  );

  it('is tried with another kind of text in each field whose name suggests one', () => {
    const { text, warn } = start(
      () => ({ except: ['email', 'iban', 'secret'] }),
      NO_SCHEMA,
      (row) => {
        z.object({ email: z.email(), iban: z.string().refine(isIban), secret: z.url() }).parse(row);
        return { ...row, name: row.name.toUpperCase() };
      },
    );
    const hidden = { email: 'a@b.test', iban: 'BE68539007547034', secret: 'https://b.test' };
    expect(text(JSON.stringify({ name: 'a', ...hidden }))).toBe('{"name":"A"}');
    expect(warn).not.toHaveBeenCalled();
  });

  describe('and accepts no made-up one', () => {
    const CODES = ['K1', 'K2'];
    const check: Check = (value) => silentEnum(CODES).parse(value);

    it.each(VERDICTS)('is migrated with the real one under %j, with a warning', (verdict) => {
      const schema = Person.extend({ secret: z.string().optional() });
      const { texts, warnings } = worldsOf(verdict, schema, converting(check), CODES);
      expect(texts).toEqual([CONVERTED, CONVERTED]);
      expect(warnings[0]).toContain('two `examples`');
    });

    it.each(VERDICTS)('is hidden under %j if the function copies the real one', (verdict) => {
      const codes = ['code-1', 'code-2'];
      const copying = leaking((value) => silentEnum(codes).parse(value));
      const schema = Person.extend({ secret: z.string().optional() });
      const { texts, warnings } = worldsOf(verdict, schema, copying, codes);
      expect(texts).toEqual([undefined, undefined]);
      expect(warnings[0]).toContain('may have moved');
    });

    it.each(VERDICTS)(
      'is hidden under %j if the function computes from the real one',
      (verdict) => {
        const computing = leaking((value) => CODES.indexOf(check(value) as string));
        const schema = Person.extend({ secret: z.string().optional() });
        const { texts, warnings } = worldsOf(verdict, schema, computing, CODES);
        expect(texts).toEqual([undefined, undefined]);
        expect(warnings[0]).toContain('may have moved');
      },
    );

    const UNDECLARED = [Person, unlisted(Person), NO_SCHEMA];

    it.each<[string, Migration]>([
      ['keeps', converting(check)],
      ['drops', ({ secret, ...rest }) => (check(secret), { ...rest, name: 'A' })],
    ])('is shown if the function %s a field that the schema does not declare', (_, migration) => {
      for (const schema of UNDECLARED) {
        const { texts, warnings } = worldsOf(VERDICTS[0]!, schema, migration, CODES);
        expect(texts).toEqual([CONVERTED, CONVERTED]);
        expect(warnings[0]).toContain('two `examples`');
      }
    });

    it.each<[string, unknown, Check, Check]>([
      [
        'a number',
        4200,
        (it) => Math.abs(Math.sqrt(Number(it)) - 65) < 1,
        (it) => Number(it) * 100,
      ],
      [
        'an object',
        { at: 41 },
        (it) => Math.abs(Object(it).at - 41.5) < 1,
        (it) => Object(it).at - 1,
      ],
      [
        'the only accepted value',
        'Q',
        (it) => String(it).charCodeAt(0) === 81,
        (it) => String(it).charCodeAt(0),
      ],
    ])('is hidden if the function moves %s out of such a field', (_, secret, accepts, convert) => {
      const moving: Migration = ({ secret: value, ...rest }) => {
        if (!accepts(value)) throw new RangeError('not accepted');
        return { ...rest, pay: convert(value) };
      };
      const { texts, warnings } = worldsOf(VERDICTS[0]!, NO_SCHEMA, moving, [secret]);
      expect(texts).toEqual([undefined]);
      expect(warnings[0]).toContain('may have moved');
    });

    it('shows a later row, unless the function would have moved the fields into it', () => {
      const later = (migration: Migration, row: object): string | undefined => {
        const { text } = start(() => ({ except: ['secret', 'pin'] }), NO_SCHEMA, migration);
        return text(JSON.stringify({ name: 'a', ...row }), 2);
      };
      expect(later(converting(check), { secret: 'K1' })).toBe('{"name":"a"}');
      expect(later(converting(check), { note: 'K1' })).toBe('{"name":"a","note":"K1"}');
      const movesOne: Migration = ({ secret, ...rest }) => ({ ...rest, code: check(secret) });
      expect(later(movesOne, { code: 'K1' })).toBeUndefined();
      const convertsOne: Migration = ({ secret, ...rest }) => ({
        ...rest,
        code: CODES.indexOf(check(secret) as string),
      });
      expect(later(convertsOne, { code: 1 })).toBeUndefined();
      const movesTwo: Migration = ({ secret, pin, ...rest }) => ({
        ...rest,
        code: check(secret),
        year: z.int().min(Number('1900')).max(Number('2100')).parse(pin),
      });
      expect(later(movesTwo, { year: 1990, code: 'K2' })).toBeUndefined();
    });

    it('is hidden in each world if the function moves a field that the schema does not declare', () => {
      const moving: Migration = ({ secret, ...rest }) =>
        check(secret) === CODES[0] ? { ...rest, note: secret } : rest;
      for (const schema of UNDECLARED) {
        const { texts, warnings } = worldsOf(VERDICTS[0]!, schema, moving, CODES);
        expect(texts).toEqual([undefined, undefined]);
        expect(warnings[0]).toContain('may have moved');
      }
    });
  });
});

describe('a row that was written after a migration', () => {
  const Staff = z.object({
    id: z.number(),
    status: z.string().optional(),
    floor: z.number().optional(),
    parking: z.boolean().optional(),
    grade: z.string().optional(),
  });
  const TOP = ['director'];
  const isTop = (row: { grade?: string }): boolean => TOP.includes({ ...row }.grade!);
  const GRADES = ['director', 'directos'];
  const gradeOf = (value: unknown): string => silentEnum(GRADES).parse(value);
  const hideGrade = () => ({ except: ['grade'] });
  const statusOf = (old: unknown): string => z.enum(TOP).or(z.literal('old')).parse(old) && 'new';

  it.each<[string, Migration]>([
    ['compares it with a literal', (row) => ({ ...row, parking: row.grade === 'director' })],
    ['compares it with a constant', (row) => ({ ...row, parking: row.grade === TOP[0] })],
    ['asks a helper', (row) => (isTop(row) ? { ...row, parking: true } : row)],
    ['raises a number', (row) => (isTop(row) ? { ...row, floor: row.floor + 1 } : row)],
    ['adds a field', { add: { parking: (row) => row.grade === TOP[0] } }],
    ['drops it', ({ grade, ...rest }) => ({ ...rest, parking: grade === 'director' })],
    ['accepts no made-up value', (row) => ({ ...row, floor: GRADES.indexOf(gradeOf(row.grade)) })],
    [
      'refuses the later form of another field',
      (row) => ({
        ...row,
        status: row.status === 'old' ? 'new' : statusOf(0),
        floor: row.grade?.length,
      }),
    ],
  ])('is hidden if the function uses a hidden field and %s', (_, migration) => {
    const old = '{"id":1,"status":"old","floor":2,"grade":"director"}';
    for (const schema of [Staff, unlisted(Staff), NO_SCHEMA]) {
      const work = topic('work', { value: schema, version: 2, migrate: { 2: migration } });
      const written = utf8Decode(lifted(work, rowOf(old)).value!);
      const { text, warn } = start(hideGrade, schema, migration);
      expect(text(written, 2)).toBeUndefined();
      expect(warn.mock.calls[0]![0]).toContain('may have moved');
      const listing = start(() => ({ only: ['id'] }), schema, migration);
      expect(listing.text(written, 2)).toBe('{"id":1}');
    }
  });

  it('is hidden if a helper uses the hidden field in some rows, although that field has changed', () => {
    const rank = (row: { grade?: string }): number => row.grade?.length ?? 0;
    const migration: Migration = (row) =>
      row.status === 'lead' ? { ...row, floor: rank(row) } : row;
    const { text } = start(hideGrade, Staff, migration);
    expect(text('{"id":1,"status":"lead","floor":8}', 2)).toBeUndefined();
    expect(text('{"id":1,"status":"new","floor":8}', 2)).toBe('{"id":1,"status":"new","floor":8}');
  });

  const LEAD = ['lead'];

  it.each<[string, (row: { grade?: string }) => boolean]>([
    ['asks for it', (row) => row.grade === ''],
    ['copies the row', (row) => ({ ...row }).grade?.length === 1],
  ])('is hidden if a helper for other rows than the made-up ones %s', (_, helper) => {
    const migration: Migration = (row) =>
      LEAD.includes(row.status) ? { ...row, parking: helper(row) } : row;
    const { text } = start(hideGrade, Staff, migration);
    expect(text('{"id":1,"status":"lead","parking":true,"grade":"clerk"}', 2)).toBeUndefined();
    expect(text('{"id":1,"status":"new","grade":"clerk"}', 2)).toBe('{"id":1,"status":"new"}');
  });

  it.each([z.enum(['clerk', ...TOP]), z3.enum(['clerk', TOP[0]!])])(
    'is hidden, as is an old one, if only the error of a check lists the values: %#',
    (Grade) => {
      const checking =
        (isLeaking: boolean): Migration =>
        (row) => ({
          ...row,
          parking: Grade.parse(row.grade) === TOP[0] || !isLeaking,
        });
      const row = '{"id":1,"parking":true,"grade":"director"}';
      for (const version of [1, 2]) {
        expect(start(hideGrade, Staff, checking(true)).text(row, version)).toBeUndefined();
        const harmless = start(hideGrade, Staff, checking(false));
        expect(harmless.text(row, version)).toBe('{"id":1,"parking":true}');
        expect(harmless.warn).not.toHaveBeenCalled();
      }
    },
  );

  it('is hidden after a change of the field, if a schema without JSON Schema has an enum', () => {
    const grade = z3.enum(['clerk', TOP[0]!]).optional();
    const schema = z3.object({ id: z3.number(), parking: z3.boolean().optional(), grade });
    const migration: Migration = (row) => ({ ...row, parking: row.grade === TOP[0] });
    const { text } = start(hideGrade, schema as never, migration);
    expect(text('{"id":1,"parking":true,"grade":"clerk"}', 2)).toBeUndefined();
  });

  it('is hidden if the function has given a name in `only` to a field that is not listed', () => {
    const swap: Migration = ({ title, secret }) => ({ name: title, title: secret });
    const later = (...only: string[]) =>
      start(() => ({ only }), NO_SCHEMA, swap).text('{"name":"a","title":"b"}', 2);
    expect([later('title'), later('title', 'secret')]).toEqual([undefined, '{"title":"b"}']);
  });

  it.each<[string, Migration]>([
    ['passes the hidden field on', (row) => ({ ...row, status: statusOf(row.status) })],
    ['converts it in its place', (row) => ({ ...row, grade: row.grade.trim(), floor: 0 })],
    ['accepts only real values in it', (row) => ({ ...row, grade: gradeOf(row.grade), floor: 0 })],
    ['drops it', ({ grade: _, ...rest }) => ({ ...rest, floor: 0 })],
    ['checks and drops it', ({ grade, ...rest }) => (gradeOf(grade), { ...rest, floor: 1 })],
    ['checks it while adding a field', { add: { floor: (row) => (gradeOf(row.grade), 0) } }],
    [
      'names it, and refuses the later form of another field',
      (row) => ({
        id: row.id,
        status: row.status === 'old' ? 'new' : statusOf(0),
        grade: row.grade,
      }),
    ],
  ])('is shown if the function %s', (_, migration) => {
    const { text } = start(hideGrade, Staff, migration);
    expect(text('{"id":1,"status":"new","floor":0,"grade":"director"}', 2)).toBe(
      '{"id":1,"status":"new","floor":0}',
    );
  });
});
