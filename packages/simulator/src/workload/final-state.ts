/**
 * Checks the state of the cluster at the end of a simulation:
 *
 * - The consumer group's committed offsets and the cluster's list of topics agree with the operations that the cluster
 *   has acknowledged.
 * - No reassignment is in progress.
 * - All replicas are in sync.
 */
import { Admin } from '@odradek/client';
import type { GroupCheck } from '../checkers/group.ts';
import type { History, PartitionHistory } from '../checkers/history.ts';
import type { TopicsCheck } from '../checkers/topics.ts';
import { startClient, describeError, type ClientEnvironment } from './client-host.ts';

export interface FinalStateOptions {
  readonly environment: ClientEnvironment;
  readonly name: string;
  readonly history: History;
  readonly partitions: readonly PartitionHistory[];
  readonly groupId: string;
  readonly group: GroupCheck;
  readonly topics: TopicsCheck;
}

const RETRY_MS = 1_000;
/**
 * How long topics, reassignments and replicas may take to settle after the last fault. A node notices a broken
 * connection only when it uses it.
 */
const SETTLING_MS_MAX = 120_000;

export async function checkFinalState(options: FinalStateOptions): Promise<void> {
  const { environment, name, history, topics } = options;
  const { scheduler } = environment;
  const { cluster, process } = startClient(environment, `${name}-admin`, `${name} last admin`);
  const admin = new Admin(cluster);
  const beganMs = scheduler.nowMs;
  for (;;) {
    try {
      await checkCommits(admin, options);
      const listed = await admin.listTopics();
      const names = new Set(listed.map((it) => it.name ?? ''));
      const isLast = scheduler.nowMs - beganMs > SETTLING_MS_MAX;
      const unsettled = [...(await reassigning(admin)), ...lagging(listed)];
      if (isLast || (topics.isSettled(names) && unsettled.length === 0)) {
        topics.checkFinal(names);
        if (unsettled.length > 0) history.violate('not-live', `at the end ${unsettled.join('; ')}`);
        return;
      }
    } catch (error) {
      scheduler.trace.add(process.name, `retries the final checks: ${describeError(error)}`);
    }
    await scheduler.sleep(RETRY_MS, process);
  }
}

async function checkCommits(
  admin: Admin,
  { groupId, group, partitions }: FinalStateOptions,
): Promise<void> {
  // Members may commit more during the request.
  const floors = partitions.map((it) => group.committed(it));
  const offsets = await admin.listGroupOffsets(groupId);
  for (const [index, partition] of partitions.entries()) {
    const found = offsets.find(
      (it) => it.topic === partition.topic && it.partition === partition.partition,
    );
    group.checkFinal(partition, found?.offset ?? 0, 0, floors[index]);
  }
}

async function reassigning(admin: Admin): Promise<readonly string[]> {
  const reassignments = await admin.listReassignments();
  return reassignments.map((it) => `${it.topic}-${it.partition} is still being reassigned`);
}

type Topics = Awaited<ReturnType<Admin['listTopics']>>;

function lagging(topics: Topics): readonly string[] {
  return topics.flatMap(({ name, partitions }) =>
    partitions
      .filter((it) => it.leaderId < 0 || it.isrNodes.length < it.replicaNodes.length)
      .map(
        ({ partitionIndex, leaderId, replicaNodes, isrNodes }) =>
          `${name}-${partitionIndex} has leader ${leaderId}, replicas ${replicaNodes.join(', ')} and ISR ${isrNodes.join(', ')}`,
      ),
  );
}
