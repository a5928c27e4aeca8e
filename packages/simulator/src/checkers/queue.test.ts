/**
 * Tests the simulator's checker for queues (topics that a share group consumes). The checker must report a message that
 * is lost, exceeds the delivery limit, is held by two members at once, or is delivered again after it was accepted.
 */
import { AcknowledgeType } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { hostJobs } from '../testing/host-jobs.ts';
import { Scheduler } from '../time/scheduler.ts';
import { Trace } from '../trace.ts';
import { History } from './history.ts';
import { QueueCheck, type DeliveredRange, type QueueRequest } from './queue.ts';

const LOCK_MS = 1_000;

/** A queue with one partition, whose leader is node 1 in epoch 0. */
const setUp = () => {
  const history = new History(new Scheduler(new Trace(), hostJobs()));
  let nowMs = 0;
  let epoch = 0;
  const check = new QueueCheck({
    name: 'queue',
    history,
    deliveriesMax: 3,
    nowMs: () => nowMs,
    leaderEpoch: () => epoch,
  });
  /** Sends a request that takes 1 ms. The leader delivers messages 0 to 9, or none without `deliveryCount`. */
  const ask = (
    session: string,
    { outcome, deliveryCount }: { outcome?: AcknowledgeType; deliveryCount?: number } = {},
  ): void => {
    const range = { partition: 0, firstOffset: 0, lastOffset: 9 };
    const request: QueueRequest = {
      session,
      nodeId: 1,
      sentMs: nowMs,
      isFetch: deliveryCount !== undefined,
      outcomes: outcome === undefined ? [] : [{ ...range, type: outcome }],
      epochs: [epoch],
    };
    check.sent(request);
    nowMs += 1;
    const delivered: DeliveredRange[] =
      deliveryCount === undefined ? [] : [{ ...range, deliveryCount }];
    check.accepted(request, { lockMs: LOCK_MS, stored: new Set([0]), delivered });
  };
  return {
    ask,
    check,
    rule: () => history.violation?.rule,
    wait: (ms: number) => void (nowMs += ms),
    changeLeader: () => void (epoch += 1),
  };
};

describe('the check of a queue', () => {
  it('accepts a message that is released, delivered again and accepted', () => {
    const { ask, check, rule } = setUp();
    ask('a', { deliveryCount: 1 });
    ask('a', { outcome: AcknowledgeType.RELEASE });
    ask('b', { deliveryCount: 2 });
    ask('b', { outcome: AcknowledgeType.ACCEPT });
    ask('a');
    check.checkFinished(0, 10);
    expect(rule()).toBe(undefined);
  });

  it('finds two holders when the sessions of both continue', () => {
    const { ask, rule } = setUp();
    ask('a', { deliveryCount: 1 });
    ask('b', { deliveryCount: 2 });
    ask('b');
    expect(rule()).toBe(undefined);
    ask('a');
    expect(rule()).toBe('two-holders');
  });

  it('accepts that a message has another holder after the end of a lock or a session, or with a new leader', () => {
    for (const end of ['lock', 'session', 'leader'] as const) {
      const { ask, check, rule, wait, changeLeader } = setUp();
      ask('a', { deliveryCount: 1 });
      if (end === 'lock') wait(LOCK_MS);
      if (end === 'leader') changeLeader();
      ask('b', { deliveryCount: 2 });
      if (end === 'session') check.ended('a');
      ask('a');
      ask('b');
      expect(rule()).toBe(undefined);
    }
  });

  it('finds a finished message that is delivered again', () => {
    const { ask, rule, wait } = setUp();
    ask('a', { deliveryCount: 1 });
    ask('a', { outcome: AcknowledgeType.ACCEPT });
    wait(1);
    ask('b', { deliveryCount: 2 });
    expect(rule()).toBe('finished-message-returned');
  });

  it('finds a message that is finished without an outcome, unless it was delivered often enough', () => {
    const { ask, check, rule } = setUp();
    for (const deliveryCount of [1, 2, 3]) {
      ask('a', { deliveryCount });
      ask('a', { outcome: AcknowledgeType.RELEASE });
    }
    check.checkFinished(0, 10);
    expect(rule()).toBe(undefined);
    check.checkFinished(0, 11);
    expect(rule()).toBe('lost-message');
  });

  it('finds a message that is delivered too often', () => {
    const { ask, rule } = setUp();
    ask('a', { deliveryCount: 4 });
    expect(rule()).toBe('delivered-too-often');
  });
});
