import { expect, it } from 'vitest';
import { RoomError } from '../../../client/errors.ts';
import { OnlyAtCaller } from './api.ts';
import { decodeValue, encodeValue } from './values.ts';

const ERRORS = { RoomError, RangeError };
const copy = (value: unknown): unknown => decodeValue(encodeValue(value, ERRORS), ERRORS);

it('copies data that JSON would change', () => {
  const value = {
    list: ['bytes', undefined, Infinity, NaN, 10n ** 30n, '\ud800'],
    roles: new Map([['a', new Set([new Date(5)])]]),
    bytes: [Uint8Array.of(1, 2), new Uint8Array(0), Uint8Array.of(3)],
    parsed: JSON.parse('{"__proto__":{"isAdmin":true}}'),
  };
  expect(copy(value)).toStrictEqual(value);
  expect((copy(value) as typeof value).parsed.isAdmin).toBeUndefined();
});

it('keeps the class, the fields and the cause of an error', () => {
  const error = new RoomError({ errorName: 'RuleFailed', reason: 'why' }, 'team/1');
  const cause = Object.assign(new RangeError('inner'), { code: 7, outer: error, close() {} });
  const copied = copy(Object.assign(error, { cause })) as RoomError;
  expect(copied).toBeInstanceOf(RoomError);
  expect(copied.cause).toBeInstanceOf(RangeError);
  expect(copied).toMatchObject({ message: error.message, retriable: true, cause: { code: 7 } });
});

it('refuses what would behave differently as a copy', () => {
  const circle: unknown[] = [];
  circle.push(circle);
  const hidden = Object.defineProperty({}, 'isBanned', { value: true });
  for (const value of [circle, hidden, { may() {} }, Object.create({ isBanned: true }), Symbol()])
    expect(() => copy(value)).toThrow(OnlyAtCaller);
});
