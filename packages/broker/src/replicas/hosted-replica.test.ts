/**
 * Tests how `HostedReplica` starts the state machine of a partition replica. The machine starts on first use, and its
 * initial state depends on whether the replica's log has already been opened.
 */
import { leaderEpoch, nodeId } from '@odradek/protocol';
import { partitionReplicaMachine, type PartitionReplica } from '@odradek/replication';
import { describe, expect, it } from 'vitest';
import { createActor, fromPromise } from 'xstate';
import { HostedReplica } from './hosted-replica.ts';
import { settled } from './replica-waits.ts';

const ONE = nodeId(1);
const key = { topic: 'words', topicId: 'id', partition: 0 };
const assignment = {
  replicas: [ONE],
  isr: [ONE],
  leader: ONE,
  leaderEpoch: leaderEpoch(0),
  partitionEpoch: 0,
};

/** A replica whose log is being opened. `calls` lists what the state machine has done. */
const opening = () => {
  const calls: string[] = [];
  const machine = partitionReplicaMachine.provide({
    actors: { openLog: fromPromise(() => (calls.push('wait for the log'), hosted.opening!)) },
    actions: {
      lead: () => void calls.push(`lead as ${String(hosted.actor.getSnapshot().status)} actor`),
      goOffline: (_, { reason }) => void calls.push(`offline: ${reason}`),
    },
  });
  const hosted: HostedReplica = new HostedReplica(key, {} as PartitionReplica, (isLogOpen) =>
    createActor(machine, { input: { key, nodeId: ONE, assignment, isLogOpen } }),
  );
  let finish!: (error?: Error) => void;
  hosted.opening = new Promise((resolve, reject) => {
    finish = (error) => {
      hosted.wasOpen = error === undefined;
      if (error === undefined) resolve();
      else reject(error);
    };
  });
  return { hosted, calls, finish };
};

describe('the state machine of a hosted replica', () => {
  it('starts in its role if nothing needs it before the log is open', async () => {
    const { hosted, calls, finish } = opening();
    const waiting = settled(hosted);
    expect(hosted.isSettled).toBe(false);
    finish();
    await waiting;
    expect(calls).toEqual(['lead as active actor']);
  });

  it('waits for the log if it is needed earlier', async () => {
    const { hosted, calls, finish } = opening();
    expect(hosted.actor.getSnapshot().value).toBe('loading');
    finish();
    await settled(hosted);
    expect(calls).toEqual(['wait for the log', 'lead as active actor']);
  });

  it('goes offline if the log cannot be opened', async () => {
    const { hosted, calls, finish } = opening();
    finish(new Error('no disk'));
    await settled(hosted);
    expect(calls).toEqual(['wait for the log', 'offline: no disk']);
  });
});
