/**
 * Reports consumer group heartbeats (KIP-848) to `OwnershipCheck` (checkers/ownership.ts), which verifies that a
 * partition never belongs to two members at once. The check gets every ConsumerGroupHeartbeat request, and the
 * assignment from every successful response.
 */
import { ErrorCode, type ConsumerGroupHeartbeatResponse } from '@odradek/protocol';
import type { GroupHeartbeat, OwnershipCheck } from '../checkers/ownership.ts';
import type { RequestListener } from './listening-cluster.ts';

const HEARTBEAT = 'ConsumerGroupHeartbeatRequest';

export const reportHeartbeats =
  (check: OwnershipCheck, nowMs: () => number): RequestListener =>
  (nodeId, name, body) => {
    if (name !== HEARTBEAT) return undefined;
    const heartbeat = body as GroupHeartbeat;
    const sentMs = nowMs();
    check.sent(heartbeat);
    return (response) => {
      if (response === undefined) return;
      const { errorCode, assignment } = response as ConsumerGroupHeartbeatResponse;
      if (errorCode !== ErrorCode.NONE) return;
      const assigned = assignment?.topicPartitions;
      check.accepted(heartbeat, { nodeId, sentMs, nowMs: nowMs(), assigned });
    };
  };
