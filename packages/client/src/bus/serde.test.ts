import { describe, expect, it } from 'vitest';
import { toRecord } from './outgoing.ts';
import { serdes } from './serde.ts';

const again = (value: unknown): unknown => serdes.json.deserialize(serdes.json.serialize(value));

describe('JSON', () => {
  it.each<[string, unknown, string]>([
    ['a Map', { tags: new Map([['a', 1]]) }, 'tags is a Map'],
    ['a Set', new Set([1]), 'the value is a Set'],
    ['a promise', { user: Promise.resolve(1) }, 'await it first'],
    ['an ArrayBuffer', new ArrayBuffer(3), 'is an ArrayBuffer'],
    ['bytes', { body: Uint8Array.of(104) }, 'body is a Uint8Array'],
    ['an error', new Error('lost'), 'is an Error'],
    ['a Date', { at: new Date(0) }, 'at is a Date'],
    ['undefined in a list', [undefined], 'would come back as null'],
    ['a hole in a list', Object.assign([], { 1: 'x' }), 'item 0 is undefined'],
    ['NaN deep in plain objects', { a: [{ b: NaN }] }, 'b is NaN'],
    ['NaN from toJSON', Object.assign([], { toJSON: () => NaN }), 'the value is NaN'],
  ])('rejects %s, which JSON would not keep', (_, value, message) => {
    expect(() => serdes.json.serialize(value)).toThrow(message);
  });

  it('rejects a cycle', () => {
    const node: { next?: unknown[] } = {};
    node.next = [node, node];
    expect(() => serdes.json.serialize(node)).toThrow('circular');
  });

  it('accepts values that stay the same, and objects with toJSON', () => {
    class Order {
      readonly items = [{ n: 1 }];
    }
    const order = { a: [null, 'x', 1.5, true], b: { c: {} }, gone: undefined };
    expect(again(order)).toEqual({ a: [null, 'x', 1.5, true], b: { c: {} } });
    expect(again(new Order())).toEqual({ items: [{ n: 1 }] });
    expect(again({ toJSON: () => 'as text' })).toBe('as text');
  });
});

it('rejects a header that is neither text nor bytes', () => {
  const headers = { n: 5 } as unknown as Record<string, string>;
  expect(() => toRecord('t', { value: 1, headers })).toThrow('the header "n" is of type number');
});
