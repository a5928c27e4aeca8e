import { topic } from '@odradek/client';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { table } from '../queries/table.ts';
import { defineApp } from './define-app.ts';

const notes = topic<string, { text: string }>('my-notes', { keep: 'latest' });
const valid = {
  topics: [notes],
  authenticate: () => ({ id: 'ann' }),
  rooms: { all: { read: () => true } },
};

describe('defineApp', () => {
  it('applies the first pattern that matches, and knows the types of users, parameters and values', () => {
    const app = defineApp({
      topics: { notes },
      authenticate: () => ({ id: 'ann', isAdmin: true }),
      rooms: {
        'team/all': { read: () => true, presence: true },
        'team/:id': {
          read: (user, { id }) => user.isAdmin && id.length > 0,
          write: {
            notes(_, { value, previous }) {
              expectTypeOf(value).toEqualTypeOf<{ text: string } | null>();
              return previous?.value.text !== 'locked';
            },
          },
        },
      },
    });
    expect(app.rulesOf('team/all')).toMatchObject({ params: {}, presence: true, signals: true });
    expect(app.rulesOf('team/7')).toMatchObject({
      params: { id: '7' },
      presence: false,
      signals: false,
    });
    expect([...app.rulesOf('team/7')!.write.keys()]).toEqual(['my-notes']);
    for (const room of ['team', 'team/', 'team/7/8', 'teams/7'])
      expect(app.rulesOf(room)).toBeUndefined();
  });

  it('knows tables and views, and lets a view hide only optional fields', () => {
    const parts = table<{ name: string; price?: number }>(notes, 'parts');
    const read = () => true;
    const app = defineApp({
      topics: { parts },
      authenticate: () => ({ id: 'ann' }),
      rooms: {
        all: { read },
        'a/:id': {
          read,
          view: {
            parts(user, { value, params }) {
              expectTypeOf(user).toEqualTypeOf<{ id: string }>();
              expectTypeOf(value.price).toEqualTypeOf<number | undefined>();
              return value.name === params.id || { only: ['name'] };
            },
          },
        },
        b: { read, view: { parts: () => ({ except: ['price'] }) } },
        // @ts-expect-error -- a page could not read the row
        c: { read, view: { parts: () => ({ except: ['name'] }) } },
      },
    });
    expect([...app.topics.keys(), ...app.tables!.keys()]).toEqual(['my-notes', 'my-notes/parts']);
    defineApp({
      ...valid,
      rooms: { all: { read, view: { 'my-notes': () => ({ except: ['any'] }) } } },
    });
    expect(app.viewed).toMatchObject({ all: [], 'a/:id': ['my-notes/parts'] });
  });

  it.each([
    [{ topics: [topic('a', { indexes: { by: ['a'] } })] }, /need JSON with keep/],
    [{ topics: [table(notes, 'a', { indexes: { by: ['a', 'a'] } })] }, /different fields/],
    [{ topics: [table(notes, 'a', { indexes: { by: [] } })] }, /different fields/],
    [{ topics: [notes, table({ ...notes }, 'a')] }, /two descriptions/],
    [{ topics: [topic('a')], rooms: { all: { read: Boolean, view: { a: Boolean } } } }, /of rows/],
    [{ rooms: { all: { read: Boolean, view: { 'my-notes': undefined } } } }, /be a function/],
    [
      {
        topics: { a: table(notes, 'a', { events: true }) },
        rooms: { all: { read: Boolean, write: { a: Boolean } } },
      },
      /only through a mutation/,
    ],
    [{ room: {} }, /`room` is unknown/],
    [{ rooms: {} }, /at least one pattern/],
    [{ rooms: { 'team/*': { read: () => true } } }, /use :name/],
    [{ rooms: { all: {} } }, /must be functions/],
    [
      { rooms: { all: { read: () => true, write: { notes: () => true } } } },
      /`notes` is unknown: use my-notes/,
    ],
    [{ topics: ['notes'] }, /results of topic/],
    [{ topics: [topic('a', { merge: 'fields' })] }, /keep: 'latest'/],
    [{ topics: [topic('a', { key: 'bytes' })] }, /must be strings/],
    [{ topics: [topic('a', { version: 3, migrate: { 3: {} } })] }, /one migration for each/],
    [{ topics: [topic('a', { migrate: { 2: {} } })] }, /has version 1/],
    [{ topics: [topic('a', { version: 2, migrate: { 2: { ad: {} } as {} } })] }, /`ad` is unknown/],
    [
      {
        topics: [
          topic('a', { keep: 'latest', merge: 'fields', version: 2, migrate: { 2: String } }),
        ],
      },
      /old pages send single fields/,
    ],
    [{ limits: { user: { room: 1 } } }, /limits.user: `room` is unknown.*Did you mean `rooms`/],
    [{ limits: { recordBytes: 0 } }, /use 1 to/],
  ])('refuses %j', (options, error) => {
    expect(() => defineApp({ ...valid, ...options } as typeof valid)).toThrow(error);
  });

  it.each<[unknown, RegExp]>([
    ['yes', /true, false or an object/],
    [{ remove: () => true }, /`remove` is unknown/],
    [{ delete: true }, /must be functions/],
    [{ cache: true }, /'public' or 'private'/],
  ])('refuses the streams %j', (streams, error) => {
    const rooms = { all: { ...valid.rooms.all, streams: streams as boolean } };
    expect(() => defineApp({ ...valid, rooms })).toThrow(error);
  });
});
