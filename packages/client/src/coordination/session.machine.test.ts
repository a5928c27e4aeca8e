/**
 * Tests the state machine of a client's coordination session, which works like a ZooKeeper session. The test sends
 * every event in every state, and compares the reactions with a table. An event that has no entry in the table must be
 * ignored.
 */
import { describe, expect, it } from 'vitest';
import { outcomesOf } from '../testing/outcomes.ts';
import { sessionMachine } from './session.machine.ts';
import { SessionLost } from './tree-errors.ts';

const lease = { sessionId: 7, timeoutMs: 900, endsAtMs: 1000 };

describe('a session', () => {
  it('is opened on demand, renewed, lost at the end of its lease, and can be opened again', () => {
    const table = outcomesOf(
      sessionMachine,
      { lease, reason: undefined },
      {
        wanted: { event: { type: 'session.wanted' } },
        close: { event: { type: 'close.requested' } },
        leaseOver: { event: { type: 'xstate.after.leaseEnd.session.open' } },
        done: { done: lease },
        failed: { rejected: new Error('no broker answers') },
        over: { rejected: new SessionLost('it has ended') },
        paused: 'timeout',
      },
    );
    const open = { close: 'closing', leaseOver: 'lost' };
    expect(table).toEqual({
      none: { wanted: 'opening', close: 'closed' },
      opening: { close: 'closed', done: 'open.resting', failed: 'refused', over: 'refused' },
      refused: { wanted: 'opening', close: 'closed' },
      'open.resting': { ...open, paused: 'open.renewing' },
      'open.renewing': {
        ...open,
        done: 'open.resting',
        failed: 'open.pausing',
        over: 'lost',
      },
      'open.pausing': { ...open, paused: 'open.renewing' },
      lost: { wanted: 'opening', close: 'closed' },
      closing: { done: 'closed', failed: 'closed', over: 'closed' },
      closed: {},
    });
  });
});
