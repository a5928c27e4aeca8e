import { utf8Encode } from '@odradek/protocol/utf8';
import { expect, it } from 'vitest';
import { decodeRecords } from '../wire/records.ts';
import { withoutHidden } from './hidden-fields.ts';
import { HIDDEN_HEADER } from './keys.ts';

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
