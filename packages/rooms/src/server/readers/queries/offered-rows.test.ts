import { expect, it } from 'vitest';
import { decodeRecords } from '../../../wire/records.ts';
import { OFFERED_ROWS_MAX, lenderIdOf, offerOf } from '../../../wire/references.ts';
import { checkMessage } from '../../connections/check-message.ts';
import type { LogRecord } from '../../log/log-record.ts';
import { COSTS, type Account } from '../../users/accounts.ts';
import { OfferedRows } from './offered-rows.ts';

const rowAt = (offset: number, value: Uint8Array | null = Uint8Array.of(1)): LogRecord =>
  ({ offset, timestampMs: 5, key: 'k', author: null, value, headers: [] }) as unknown as LogRecord;

function accountFor(rows: number): Account {
  const account = {
    heldBytes: 0,
    whyFull: (bytes: number) =>
      account.heldBytes + bytes > rows * COSTS.offeredRow ? 'it is full' : undefined,
  };
  return account as Account;
}

it('refers to offered rows, and charges the others until it is released', () => {
  const account = accountFor(2);
  const offered = OfferedRows.take(account, 7, offerOf([rowAt(1), rowAt(2)]))!;
  expect(account.heldBytes).toBe(2 * COSTS.offeredRow);
  expect(offered.referenceTo(rowAt(3))).toBeUndefined();
  expect(offered.referenceTo(rowAt(1, null))).toBeUndefined();
  expect(decodeRecords(offered.referenceTo(rowAt(1))!.encoded).map(lenderIdOf)).toEqual([7]);
  expect(account.heldBytes).toBe(COSTS.offeredRow);
  offered.release();
  expect(account.heldBytes).toBe(0);
});

it('ignores an offer for which the user has no memory left', () => {
  const account = accountFor(1);
  expect(OfferedRows.take(account, 7, offerOf([rowAt(1), rowAt(2)]))).toBeUndefined();
  expect(account.heldBytes).toBe(0);
});

it('refuses an offer that is malformed or too long', () => {
  const check = (offer: unknown) => () =>
    checkMessage({ type: 'follow', id: 1, room: 'r', topic: 't', offer });
  const longest = offerOf([rowAt(1)]).repeat(OFFERED_ROWS_MAX);
  expect(check(longest)).not.toThrow();
  for (const offer of [longest + offerOf([rowAt(1)]), 'abc', [1]])
    expect(check(offer)).toThrow('`offer` of follow is invalid');
});
