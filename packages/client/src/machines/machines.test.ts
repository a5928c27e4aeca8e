/**
 * Tests three state machines of the client: one for membership in a classic group, one for membership in a group whose
 * partitions the broker assigns (KIP-848, KIP-932), and one for heartbeats. The tests send every event in every state,
 * and compare the results with a table of expected transitions. An event that the table does not list for a state must
 * be ignored in that state.
 */
import { describe, expect, it } from 'vitest';
import { heartbeatMachine } from '../consumer/heartbeat.machine.ts';
import { membershipMachine } from '../consumer/membership.machine.ts';
import { groupMemberMachine } from '../membership/group-member.machine.ts';
import { outcomesOf } from '../testing/outcomes.ts';
import type { Stimulus } from '../testing/outcomes.ts';

const event = (type: string, more: object = {}, context: object = {}): Stimulus => ({
  event: { type, ...more },
  context,
});
const refusal = (kind: string) => ({ kind, error: new Error(kind) });

const refusals = {
  rejoin: { rejected: refusal('rejoin') },
  expelled: { rejected: refusal('expelled') },
  coordinatorMoved: { rejected: refusal('coordinatorMoved') },
  transient: { rejected: refusal('transient') },
  fatal: { rejected: refusal('fatal') },
} as const;

describe('a membership', () => {
  const stimuli = {
    join: event('group.joined'),
    rejoinRequested: event('rejoin.requested', { reason: '' }),
    generationLost: event('generation.lost'),
    leave: event('leave.requested'),
    beatRejoin: event('heartbeat.refused', refusal('rejoin')),
    beatExpelled: event('heartbeat.refused', refusal('expelled')),
    beatFatal: event('heartbeat.refused', refusal('fatal')),
    done: { done: false },
    doneAndGaveBack: { done: true },
    ...refusals,
    paused: 'timeout',
  } as const;
  const context = {
    heartbeat: { intervalMs: 1, retryMs: 1 },
    failures: 0,
    reason: undefined,
    error: undefined,
    mustRejoin: false,
  };
  const refused = {
    rejoin: 'joining',
    expelled: 'joining',
    coordinatorMoved: 'backingOff',
    transient: 'backingOff',
    fatal: 'failed',
  };
  const open = { leave: 'leaving' };
  const member = {
    ...open,
    generationLost: 'joining',
    beatExpelled: 'joining',
    beatFatal: 'failed',
  };

  it('joins, syncs, takes over and gives back partitions, and joins again after temporary errors', () => {
    expect(outcomesOf(membershipMachine, context, stimuli)).toEqual({
      idle: { join: 'findingCoordinator', leave: 'left' },
      // The join will send the subscription, so a change of it can be ignored here.
      findingCoordinator: { ...open, ...refused, done: 'joining', doneAndGaveBack: 'joining' },
      joining: {
        ...open,
        ...refused,
        done: 'syncing',
        doneAndGaveBack: 'syncing',
        rejoin: 'stays',
        expelled: 'stays',
        rejoinRequested: 'stays',
      },
      syncing: {
        ...open,
        ...refused,
        done: 'member.adopting',
        doneAndGaveBack: 'member.adopting',
        rejoinRequested: 'stays',
      },
      'member.adopting': {
        ...member,
        ...refused,
        done: 'member.stable',
        doneAndGaveBack: 'joining',
        rejoinRequested: 'stays',
      },
      'member.stable': {
        ...member,
        beatRejoin: 'member.revoking',
        rejoinRequested: 'member.revoking',
      },
      'member.revoking': { ...member, ...refused, done: 'joining', doneAndGaveBack: 'joining' },
      backingOff: { ...open, paused: 'findingCoordinator' },
      leaving: {
        done: 'left',
        doneAndGaveBack: 'left',
        rejoin: 'left',
        expelled: 'left',
        coordinatorMoved: 'left',
        transient: 'left',
        fatal: 'left',
      },
      left: {},
      failed: { leave: 'leaving' },
    });
  });

  it('joins once more when the subscription has changed in the meantime', () => {
    const table = outcomesOf(membershipMachine, { ...context, mustRejoin: true }, stimuli);
    expect(table['member.adopting']?.['done']).toBe('joining');
  });
});

describe('a membership in a group whose partitions the broker assigns', () => {
  it('takes over one assignment after the other, and joins again after it was removed', () => {
    const machine = groupMemberMachine.provide({ actions: { requestHeartbeat: () => {} } });
    const context = {
      heartbeat: { intervalMs: 1, retryMs: 1 },
      failures: 0,
      reason: undefined,
      error: undefined,
      hasNewAssignment: false,
    };
    const open = { leave: 'leaving' };
    const member = {
      ...open,
      subscriptionChanged: 'stays',
      partitionsChanged: 'stays',
      generationLost: 'fenced',
      beatExpelled: 'fenced',
      beatFatal: 'failed',
    };
    const stimuli = {
      join: event('group.joined'),
      assigned: event('assignment.received'),
      subscriptionChanged: event('rejoin.requested', { reason: '' }),
      partitionsChanged: event('heartbeat.requested'),
      generationLost: event('generation.lost'),
      leave: event('leave.requested'),
      beatExpelled: event('heartbeat.refused', refusal('expelled')),
      beatFatal: event('heartbeat.refused', refusal('fatal')),
      done: { done: undefined },
      transient: refusals.transient,
      fatal: refusals.fatal,
      paused: 'timeout',
    } as const;
    expect(outcomesOf(machine, context, stimuli)).toEqual({
      idle: { join: 'member.joining', leave: 'left' },
      'member.joining': { ...member, assigned: 'member.reconciling' },
      'member.reconciling': {
        ...member,
        assigned: 'stays',
        done: 'member.stable',
        transient: 'member.backingOff',
        fatal: 'failed',
      },
      'member.backingOff': {
        ...member,
        assigned: 'member.reconciling',
        paused: 'member.reconciling',
      },
      'member.stable': { ...member, assigned: 'member.reconciling' },
      fenced: { ...open, paused: 'member.joining' },
      leaving: { done: 'left', transient: 'left', fatal: 'left' },
      left: {},
      failed: { leave: 'leaving' },
    });
    const changed = outcomesOf(machine, { ...context, hasNewAssignment: true }, stimuli);
    expect(changed['member.reconciling']?.['done']).toBe('stays');
  });
});

describe('a heartbeat', () => {
  it('continues after temporary errors, and ends with errors that the membership handles', () => {
    const machine = heartbeatMachine.provide({ actions: { tellParent: () => {} } });
    const table = outcomesOf(
      machine,
      { intervalMs: 1, retryMs: 1, failures: 0 },
      {
        answered: { done: undefined },
        ...refusals,
        timeIsOver: 'timeout',
        requested: event('heartbeat.requested'),
      },
    );
    expect(table).toEqual({
      waiting: { timeIsOver: 'beating', requested: 'beating' },
      beating: {
        answered: 'waiting',
        rejoin: 'waiting',
        expelled: 'refused',
        fatal: 'refused',
        coordinatorMoved: 'pausing',
        transient: 'pausing',
      },
      pausing: { timeIsOver: 'beating' },
      refused: {},
    });
  });
});
