import { withVersion } from '@odradek/client/versions';
import { utf8Encode } from '@odradek/protocol/utf8';
import { expect, it } from 'vitest';
import { decodeRecords } from '../wire/records.ts';
import { hiddenNamesOf, hidingAs, mayHidePartOf, withoutHidden } from './hidden-fields.ts';
import { HIDDEN_HEADER, VIEW_HEADER } from './keys.ts';

/** The row `{"id":1}` with the hidden field `price`, as 2df26a91 has sent it to pages, which store its headers. */
const FIRST = 'AgICYQAJeyJpZCI6MX0CDW9kcmFkZWsudmlldwdmNHpxcXAPb2RyYWRlay5oaWRkZW4KWyJwcmljZSJd';
const row = decodeRecords(Uint8Array.from(atob(FIRST), (it) => it.charCodeAt(0)))[0]!;

it('takes out the fields that a stored row names, and leaves the output as it is', () => {
  const output = Object.freeze({ id: 1, price: 0 });
  expect(withoutHidden(output, row)).toStrictEqual({ id: 1 });
});

it('follows the renames of a later version', () => {
  const topic = { version: 2, migrate: { 2: { rename: { price: 'cost' } } } };
  expect(withoutHidden({ id: 1, cost: 0 }, row, topic)).toStrictEqual({ id: 1 });
});

it('ignores a malformed header', () => {
  const output = { id: 1 };
  const headers = [{ key: HIDDEN_HEADER, value: utf8Encode('{') }];
  expect(withoutHidden(output, { headers })).toBe(output);
});

it.each([null, undefined, 5, 'text'])('returns the output %j, which has no fields', (output) => {
  expect(withoutHidden(output, row)).toBe(output);
});

it('keeps the class of the output', () => {
  class Order {
    id = 1;
    price = 0;
  }
  const shown = withoutHidden(new Order(), row);
  expect(shown).toBeInstanceOf(Order);
  expect(Object.keys(shown)).toEqual(['id']);
});

it('follows only the renames between the version of the row and that of the reader', () => {
  const migrate = {
    2: { rename: { price: 'cost' } },
    3: (old: unknown) => old,
    4: { rename: { other: 'more' } },
    5: { rename: { price: 'fee', cost: 'amount' } },
  };
  expect(hiddenNamesOf(row, { version: 4, migrate })).toEqual(['cost']);
  expect(hiddenNamesOf(row, { version: 5, migrate })).toEqual(['amount']);
  const later = { headers: withVersion(row.headers, 2) };
  expect(hiddenNamesOf(later, { version: 5, migrate })).toEqual(['fee']);
  expect(hiddenNamesOf(row, { version: 2 })).toEqual(['price']);
});

it('hides the same fields in a pending row as in the row that it replaces', () => {
  const pending = { headers: [{ key: 'trace', value: null }] };
  const hiding = hidingAs(pending, row, {});
  expect(hiddenNamesOf(hiding)).toEqual(['price']);
  expect(hiding.headers[0]).toBe(pending.headers[0]);
  expect(hidingAs(pending, undefined, {})).toBe(pending);
  expect(hidingAs(pending, { headers: [] }, {})).toBe(pending);
});

it.each([
  ['{"a":1,"b":2}', '{"b":2,"renamed":1,"c":3}', false],
  ['{"a":1,"b":2}', '{"a":1}', true],
  ['{"a":1,"b":1}', '{"a":1}', true],
  ['{"a":1,"b":1}', '{"c":2,"a":1}', true],
  ['5', '{"a":1}', true],
])('tells whether a view that cuts %s to %s may hide a part', (earlier, later, expected) => {
  const whole = (json: string) => ({ key: 'a', value: utf8Encode(json), headers: [] });
  const cut = { ...whole(later), headers: [{ key: VIEW_HEADER, value: utf8Encode('x') }] };
  expect(mayHidePartOf(cut, whole(earlier))).toBe(expected);
  expect(mayHidePartOf(whole(later), whole(earlier))).toBe(false);
});
