/** The rights that the APIs of this part need. */
import { onTopics, onGroup, onGroups } from '../security/access/common-rules.ts';
import { offsetsOfGroups } from '../security/access/offset-fetch-rule.ts';
import { operationsOnGroups } from '../security/access/operations-rule.ts';
import {
  CLUSTER,
  inOrder,
  sinceVersion,
  type AccessRule,
  type ResourceOf,
} from '../security/access/rule.ts';
import { onNamed, onParts, onlyVisible } from '../security/access/rules.ts';
import { Operation, ResourceType } from '../../security/acl.ts';

const { READ, DELETE, DESCRIBE, CLUSTER_ACTION } = Operation;
const { GROUP, TRANSACTIONAL_ID } = ResourceType;

/**
 * The resource types of the coordinators that clients can find with FindCoordinator. The index is Kafka's key type.
 */
const COORDINATORS: readonly (ResourceType | undefined)[] = [GROUP, TRANSACTIONAL_ID];
const coordinated: ResourceOf = (key, _call, { keyType }) => {
  const type = COORDINATORS[keyType as number];
  return type === undefined ? undefined : { type, name: key as string };
};
/** Only brokers look for the coordinator that stores the state of a share partition. */
const KEY_TYPE_SHARE = 2;
const sharedState: ResourceOf = (_key, _call, { keyType }) =>
  keyType === KEY_TYPE_SHARE ? CLUSTER : undefined;
const onCoordinators = (operation: Operation, resourceOf: ResourceOf): AccessRule =>
  onParts({
    operation,
    type: GROUP,
    parts: ['coordinatorKeys', 'coordinators'],
    resourceOf,
    order: 'as requested',
  });

export const groupsRules = {
  OffsetCommit: inOrder(
    onGroup(READ),
    onTopics(READ, ['topics', 'topics'], { order: 'refused first' }),
  ),
  OffsetFetch: offsetsOfGroups,
  FindCoordinator: sinceVersion(
    6,
    inOrder(onCoordinators(DESCRIBE, coordinated), {
      ...onCoordinators(CLUSTER_ACTION, sharedState),
      rights: () => [],
    }),
    sinceVersion(
      4,
      onCoordinators(DESCRIBE, coordinated),
      onNamed(DESCRIBE, GROUP, 'key', coordinated),
    ),
  ),
  JoinGroup: onGroup(READ),
  Heartbeat: onGroup(READ),
  LeaveGroup: onGroup(READ),
  SyncGroup: onGroup(READ),
  DescribeGroups: inOrder(
    onGroups(DESCRIBE, ['groups', 'groups'], 'refused first'),
    operationsOnGroups,
  ),
  ListGroups: onlyVisible({
    operation: DESCRIBE,
    type: GROUP,
    answered: 'groups',
    name: 'groupId',
    orOnCluster: DESCRIBE,
  }),
  DeleteGroups: onGroups(DELETE, ['groupsNames', 'results']),
  OffsetDelete: inOrder(
    onGroup(DELETE),
    onTopics(READ, ['topics', 'topics'], { order: 'refused first' }),
  ),
} as const;
