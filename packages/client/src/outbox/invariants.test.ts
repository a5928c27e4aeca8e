/** Breaks each rule that an outbox's sender asserts. test/outbox/invariants.test.ts shows that the sender then stalls. */
import { describe, expect, it } from 'vitest';
import { checkDeletion, checkedReplay } from './invariants.ts';
import { EMPTY_LEDGER } from './ledger.ts';
import type { JournalEvent, Ledger, Plan } from './ledger.ts';

/** Entry 3 must be sent again, and the entries from 5 on are new. */
const LEDGER: Ledger = {
  ...EMPTY_LEDGER,
  position: 5,
  again: [3],
  sentCount: 4,
  identity: { producerId: 1, producerEpoch: 0, firstSequence: 70 },
};
const BATCH = { topic: 't', partition: 0, baseSequence: 70, locals: [3, 5, 7], upstreamEnd: 0 };
const REFUSED = [{ local: 6, errorName: 'INVALID_TOPIC_EXCEPTION', reason: '' }];

const planned = (changes: Partial<Plan> = {}): JournalEvent => ({
  type: 'planned',
  plan: { end: 8, batches: [BATCH], refused: REFUSED, ...changes },
  clusterId: null,
});

const settled = (locals: readonly number[], unsettled: readonly number[]): JournalEvent => ({
  type: 'settled',
  sent: [{ topic: 't', partition: 0, baseOffset: 0, locals }],
  refused: REFUSED,
  unsettled,
  tooLarge: [],
  isIdentityLost: false,
});

describe("an outbox's sender", () => {
  it('accepts a round that accounts for every entry', () => {
    const after = [planned(), settled([3, 5], [7])].reduce(checkedReplay, LEDGER);
    expect(after).toMatchObject({ position: 8, again: [7], sentCount: 6, refusedCount: 1 });
    expect(() => checkDeletion(after, 7)).not.toThrow();
  });

  it.each<[string, readonly JournalEvent[]]>([
    ['a plan replaces one whose batches have no results', [planned(), planned()]],
    ['the position moves back from 5 to 4', [planned({ end: 4 })]],
    ['the plan has 2 of the 3 entries from offset 5 on', [planned({ refused: [] })]],
    [
      'the batch for t-0 has sequence number 69, but the next one is 70',
      [planned({ batches: [{ ...BATCH, baseSequence: 69 }] })],
    ],
    ['the position passes 3 entries, but 2 are sent', [planned(), settled([3, 5], [])]],
  ])('throws if %s', (rule, events) => {
    expect(() => events.reduce(checkedReplay, LEDGER)).toThrow(`invariant broken: ${rule}`);
  });

  it('throws if it would delete an entry without a result', () => {
    expect(() => checkDeletion(LEDGER, 4)).toThrow('entry 3 has no stored result');
    expect(() => checkDeletion({ ...LEDGER, again: [] }, 6)).toThrow('entry 5 has no stored');
  });
});
