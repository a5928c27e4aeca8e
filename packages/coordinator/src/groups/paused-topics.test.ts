/**
 * A topic is paused while it is being moved to another cluster. These tests check that the members of a group give up
 * the partitions of a paused topic, and get them back when the pause ends.
 */
import { seededRandom } from '@odradek/ports/testing';
import { expect, it } from 'vitest';
import { ClassicMember } from '../testing/classic-member.ts';
import { FakeBroker } from '../testing/fake-broker.ts';
import { TestMember } from '../testing/test-member.ts';

const HEARTBEATS = 12;
const HEARTBEAT_MS = 3000;

/** Lets the members send heartbeats, and join again if they must. A join waits for the other members. */
const settle = async (broker: FakeBroker, steps: readonly (() => Promise<unknown>)[]) => {
  const waiting = new Set<unknown>();
  for (let n = 0; n < HEARTBEATS; n++) {
    for (const step of steps) {
      if (waiting.has(step)) continue;
      waiting.add(step);
      void step().then(() => waiting.delete(step));
    }
    await broker.clock.advance(HEARTBEAT_MS);
  }
  expect(waiting.size).toBe(0);
};

const pause = (broker: FakeBroker, isPaused: boolean): void => {
  if (isPaused) broker.paused.add('words');
  else broker.paused.delete('words');
  broker.coordinator.onTopicConfigsChanged(['words']);
};

it.each(['eager', 'cooperative'] as const)(
  'members of a classic group give the partitions of a paused topic back (%s)',
  async (kind) => {
    const broker = await FakeBroker.start(seededRandom(1));
    const members = [new ClassicMember(broker, kind), new ClassicMember(broker, kind)];
    const steps = members.map((it) => () => it.step());
    const owned = () => members.flatMap((it) => it.owned).toSorted();
    await settle(broker, steps);
    expect(owned()).toEqual([0, 1, 2, 3]);
    pause(broker, true);
    await settle(broker, steps);
    expect(owned()).toEqual([]);
    // The new coordinator knows the pause only from the metadata.
    await broker.restart();
    pause(broker, false);
    await settle(broker, steps);
    expect(owned()).toEqual([0, 1, 2, 3]);
  },
);

it('members of a consumer group give the partitions of a paused topic back', async () => {
  const broker = await FakeBroker.start(seededRandom(1));
  const members = [new TestMember(broker), new TestMember(broker)];
  const steps = members.map((it) => () => it.heartbeat());
  const owned = () => members.flatMap((it) => it.owned).toSorted();
  const all = ['words-0', 'words-1', 'words-2', 'words-3'];
  await settle(broker, steps);
  expect(owned()).toEqual(all);
  pause(broker, true);
  await settle(broker, steps);
  expect(owned()).toEqual([]);
  pause(broker, false);
  await settle(broker, steps);
  expect(owned()).toEqual(all);
});
