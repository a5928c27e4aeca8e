/**
 * FindCoordinator: returns the broker that coordinates a group, a transactional id, or the state of a share partition.
 * The key in the request is hashed to a partition of __consumer_offsets, __transaction_state or __share_group_state,
 * respectively. The leader of that partition is the coordinator. Each of these topics is created when a client first
 * needs it.
 */
import { ErrorCode, findCoordinatorRequest, findCoordinatorResponse } from '@odradek/protocol';
import {
  OFFSETS_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '../../../replicas/internal-topics.ts';
import type { PartitionAssignment } from '@odradek/replication';
import { addressOn } from '../../../handlers/addresses.ts';
import type { RequestContext } from '../../../handlers/handler.ts';
import { handler, type GroupServices } from '../services.ts';
import type { AllServices } from '../../services.ts';

const KEY_TYPE_GROUP = 0;
const KEY_TYPE_TRANSACTION = 1;
const KEY_TYPE_SHARE = 2;
const PARTS: Readonly<Record<number, string>> = {
  [KEY_TYPE_TRANSACTION]: 'transactions',
  [KEY_TYPE_SHARE]: 'shareGroups',
};
/** The first version that knows share groups. */
const SHARE_SINCE = 6;

interface Coordinator {
  readonly key: string;
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

export const findCoordinator = handler({
  name: 'FindCoordinator',
  request: findCoordinatorRequest,
  response: findCoordinatorResponse,
  versions: [0, 6],
  needs: ({ keyType }) => PARTS[keyType],
  async handle(broker, request, context) {
    const keys = context.apiVersion >= 4 ? request.coordinatorKeys : [request.key];
    const coordinators: Coordinator[] = [];
    for (const key of keys) coordinators.push(await find(broker, key, request.keyType, context));
    if (context.apiVersion >= 4) return { coordinators };
    const { nodeId, host, port, errorCode, errorMessage } = coordinators[0]!;
    return { nodeId, host, port, errorCode, errorMessage };
  },
});

const find = async (
  broker: GroupServices,
  key: string,
  keyType: number,
  context: RequestContext,
): Promise<Coordinator> => {
  const found = await leaderOf(broker, key, keyType, context);
  const address =
    'leader' in found ? addressOn(broker, found.leader, context.listenerName) : undefined;
  if (address !== undefined)
    return { key, ...address, errorCode: ErrorCode.NONE, errorMessage: null };
  const { errorCode, errorMessage } = 'leader' in found ? NOT_AVAILABLE : found;
  return { key, nodeId: -1, host: '', port: -1, errorCode, errorMessage };
};

type Refusal = Pick<Coordinator, 'errorCode' | 'errorMessage'>;

const NOT_AVAILABLE: Refusal = {
  errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE,
  errorMessage: null,
};

/** The partition whose leader is the coordinator. */
const leaderOf = async (
  broker: GroupServices,
  key: string,
  keyType: number,
  context: RequestContext,
): Promise<PartitionAssignment | Refusal> => {
  // Only the coordinator of this key type is sure to exist.
  const { groups, transactions, shareStates, parseSharePartitionKey, internalTopics, image } =
    broker as AllServices;
  const partitionOf = async (
    creation: Promise<ErrorCode>,
    topic: string,
    partition: () => number,
  ): Promise<PartitionAssignment | Refusal> =>
    (await creation) === ErrorCode.NONE
      ? (image.partition(topic, partition()) ?? NOT_AVAILABLE)
      : NOT_AVAILABLE;
  switch (keyType) {
    case KEY_TYPE_GROUP:
      return partitionOf(internalTopics.ensureOffsetsTopic(), OFFSETS_TOPIC, () =>
        groups.partitionFor(key),
      );
    case KEY_TYPE_TRANSACTION:
      return partitionOf(internalTopics.ensureTransactionsTopic(), TRANSACTIONS_TOPIC, () =>
        transactions.partitionFor(key),
      );
    case KEY_TYPE_SHARE: {
      if (context.apiVersion < SHARE_SINCE)
        return invalid(`share groups need version ${SHARE_SINCE} of this request`);
      const sharePartition = parseSharePartitionKey(key);
      return sharePartition === undefined
        ? invalid('the key must be "group:topic id:partition"')
        : partitionOf(internalTopics.ensureShareStateTopic(), SHARE_STATE_TOPIC, () =>
            shareStates.partitionFor(sharePartition),
          );
    }
    default:
      return invalid(`there are no coordinators of type ${keyType}`);
  }
};

const invalid = (errorMessage: string): Refusal => ({
  errorCode: ErrorCode.INVALID_REQUEST,
  errorMessage,
});
