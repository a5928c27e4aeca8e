import { OutcomeUnknown } from '@odradek/client';
import { describe, expect, it } from 'vitest';
import { fakeServices, outcomeOf, settle } from '../fake-services.testing.ts';
import type { Participant } from '../log/control-channel.ts';
import { Changes } from '../waiting.ts';
import type { RecheckOptions } from './api.ts';
import { LeasedRechecks, localRechecks } from './rechecks.ts';

function start() {
  const { clock, wait } = fakeServices();
  clock.advance(10_000);
  let part!: Required<Participant<{ rechecks?: RecheckOptions[] }>>;
  const channel = {
    serverId: 'own',
    changes: new Changes(clock),
    confirmed: { number: 0, sentMs: -Infinity },
    lastSentMs: -Infinity,
    hasReceivedAll: false,
    sendCount: 0,
    add: (added: typeof part) => (part = added),
    send() {
      channel.sendCount++;
      return channel.confirmed.number + 1;
    },
  };
  const applied: RecheckOptions[] = [];
  const rechecks = new LeasedRechecks(channel as never, clock, (it) => applied.push(it));
  /** The server reads its own message back. */
  async function confirm(sentMs = clock.monotonicMs()): Promise<void> {
    channel.confirmed = { number: channel.confirmed.number + 1, sentMs };
    part.receive({ server: 'own', number: channel.confirmed.number });
    channel.changes.notify();
    await settle();
  }
  return { clock, wait, channel, part, applied, rechecks, confirm };
}

describe('a recheck', () => {
  it.each([
    { who: 'the app', event: 'none', waitMs: 510 },
    { who: 'a bridge', event: 'none', waitMs: 0 },
    { who: 'a bridge', event: 'message', waitMs: 310 },
    { who: 'a bridge', event: 'gap', waitMs: 310 },
  ])('of $who waits $waitMs ms for leases after the event $event', async (given) => {
    const { rechecks, part, confirm, wait } = start();
    await confirm();
    await wait(310);
    if (given.event === 'message') part.receive({ server: 'other', number: 1 });
    if (given.event === 'gap') part.onGap();
    const announced = outcomeOf(rechecks.announce({}, given.who === 'a bridge'));
    await wait(200);
    expect(announced.state).toBe('pending');
    await confirm();
    if (given.waitMs > 0) {
      await wait(given.waitMs - 1);
      expect(announced.state).toBe('pending');
      await wait(1);
    }
    expect(announced.state).toBe('resolved');
  });

  it('of a bridge waits the whole time behind the first message that is read', async () => {
    const { rechecks, confirm, wait } = start();
    const announced = outcomeOf(rechecks.announce({}, true));
    await confirm();
    await wait(509);
    expect(announced.state).toBe('pending');
  });

  it('has an unknown outcome if its message does not come back in a minute', async () => {
    const { rechecks, wait } = start();
    const announced = outcomeOf(rechecks.announce({}, false));
    await wait(60_000);
    expect(announced.result).toBeInstanceOf(OutcomeUnknown);
  });

  it('of everybody makes up for messages that may have been missed', () => {
    const { part, applied } = start();
    part.receive({ server: 'other', number: 1 });
    part.onGap();
    expect(applied).toEqual([{}]);
  });

  it('is sent once, and again if the cluster has refused its message', () => {
    const { rechecks, part } = start();
    void rechecks.announce({ user: 'ann' }, false);
    const fields = part.collect(1000);
    part.takeBack({});
    expect(part.collect(1000)).toStrictEqual({});
    part.takeBack(fields);
    expect(part.collect(1000)).toEqual({ rechecks: [{ user: 'ann' }] });
  });

  it('becomes one of everybody if those that wait do not fit into a message', () => {
    const { rechecks, part } = start();
    const collected = (user: string, charactersMax: number): unknown => {
      for (const it of [user, 'b']) void rechecks.announce({ user: it }, false);
      return part.collect(charactersMax).rechecks;
    };
    // Each takes 12 characters besides the name.
    expect(collected('a', 25)).toEqual([{}]);
    expect(collected('a', 26)).toEqual([{ user: 'a' }, { user: 'b' }]);
    expect(collected('a'.repeat(65_536 - 25), Infinity)).toHaveLength(2);
    expect(collected('a'.repeat(65_536 - 24), Infinity)).toEqual([{}]);
  });
});

describe('a server', () => {
  it('delivers for 500 ms from the sending of a message that it has read back', async () => {
    const { rechecks, confirm, clock } = start();
    expect(rechecks.mayDeliver()).toBe(false);
    await confirm();
    clock.advance(500);
    expect([rechecks.mayDeliver(), rechecks.beforeDelivery()]).toEqual([true, undefined]);
    clock.advance(1);
    expect(rechecks.mayDeliver()).toBe(false);
  });

  it('asks for a lease, and holds a record back until one covers its arrival', async () => {
    const { rechecks, channel, confirm, clock } = start();
    const arrivalMs = clock.monotonicMs();
    const delivery = outcomeOf(rechecks.beforeDelivery());
    expect(channel.sendCount).toBe(1);
    clock.advance(5000);
    await confirm(arrivalMs - 501);
    expect(delivery.state).toBe('pending');
    await confirm(arrivalMs - 500);
    expect(delivery.state).toBe('resolved');
  });

  it('renews its lease for an expected record when half of it has passed', () => {
    const { rechecks, channel, clock } = start();
    channel.lastSentMs = clock.monotonicMs();
    clock.advance(250);
    rechecks.expectRecord();
    expect(channel.sendCount).toBe(0);
    clock.advance(1);
    // The last need counts, since the end of the topic may be in sight only for a moment.
    channel.hasReceivedAll = true;
    rechecks.expectRecord();
    expect(channel.sendCount).toBe(1);
  });

  it('needs no lease while it sees the end of the topic', () => {
    const { rechecks, channel } = start();
    channel.hasReceivedAll = true;
    rechecks.expectRecord();
    expect([rechecks.mayDeliver(), channel.sendCount]).toEqual([true, 0]);
    channel.hasReceivedAll = false;
    expect([rechecks.mayDeliver(), channel.sendCount]).toEqual([false, 1]);
  });

  it('that is the only one applies a recheck itself, and always delivers', async () => {
    const applied: RecheckOptions[] = [];
    const rechecks = localRechecks((it) => applied.push(it));
    await rechecks.announce({ user: 'ann' }, false);
    expect(applied).toEqual([{ user: 'ann' }]);
    expect([rechecks.mayDeliver(), rechecks.beforeDelivery()]).toEqual([true, undefined]);
  });
});
