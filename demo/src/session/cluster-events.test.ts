import { expect, it } from 'vitest';
import { ClusterEvents } from './cluster-events.ts';
import type { ClusterFacts } from './cluster-watch.ts';

const ALL = [1, 2, 3];
const HEALTHY: ClusterFacts = { alive: ALL, replicas: ALL, isr: ALL, leaderId: 1, leaderEpoch: 0 };
const told = (events: ClusterEvents): readonly string[] =>
  events
    .getSnapshot()
    .map(({ text }) => text)
    .toReversed();

it('tells of a kill, the election, and the replica that catches up', () => {
  const events = new ClusterEvents();
  const elected = { ...HEALTHY, leaderId: 2, leaderEpoch: 1 };
  events.seeBrokers([{ nodeId: 1, state: 'running' }]);
  events.seeFacts(HEALTHY);
  events.seeBrokers([{ nodeId: 1, state: 'down' }]);
  events.seeFacts(undefined);
  events.seeFacts({ ...elected, alive: [2, 3], isr: [2, 3] });
  events.seeBrokers([{ nodeId: 1, state: 'starting' }]);
  events.seeBrokers([{ nodeId: 1, state: 'running' }]);
  events.seeFacts({ ...elected, isr: [2, 3] });
  events.seeFacts(elected);
  expect(told(events)).toEqual([
    'Broker 1 was killed with its worker',
    'The replica on broker 1 is out of sync',
    'Broker 2 was elected leader, epoch 1',
    'Broker 1 starts in a new worker',
    'The replica on broker 1 is catching up',
    'The replica on broker 1 has caught up',
  ]);
});

it('tells nothing of the state that a new page finds, or of a missing answer', () => {
  const events = new ClusterEvents();
  const unknown = { ...HEALTHY, replicas: [], isr: [], leaderId: -1 };
  events.seeBrokers([{ nodeId: 1, state: 'down' }]);
  for (const facts of [unknown, HEALTHY, undefined, unknown, HEALTHY]) events.seeFacts(facts);
  expect(told(events)).toEqual([]);
  expect(events.isChanging).toBe(false);
});
