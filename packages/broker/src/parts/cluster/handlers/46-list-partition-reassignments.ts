/**
 * ListPartitionReassignments: returns the partitions that are being moved, with their old and new replicas (KIP-455).
 */
import {
  ErrorCode,
  listPartitionReassignmentsRequest,
  listPartitionReassignmentsResponse,
} from '@odradek/protocol';
import { listReassignments } from '../controller/reassignments.ts';
import { byTopic } from '../../../handlers/by-topic.ts';
import { handler } from '../services.ts';

export const listPartitionReassignments = handler({
  name: 'ListPartitionReassignments',
  request: listPartitionReassignmentsRequest,
  response: listPartitionReassignmentsResponse,
  versions: [0, 0],
  notes: 'Every broker forwards the request to the controller.',
  handle: (broker, { topics }) => ({
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    topics: byTopic(listReassignments(topics, broker.image)).map(([name, moves]) => ({
      name,
      partitions: moves.map(({ partition, replicas, addingReplicas, removingReplicas }) => ({
        partitionIndex: partition,
        replicas,
        addingReplicas,
        removingReplicas,
      })),
    })),
  }),
});
