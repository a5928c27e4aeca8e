/**
 * Some responses say which operations the client may perform on a topic, a group or the cluster (KIP-430). These rules
 * remove the operations for which the client has no right. They never add one, so behind a gateway the client sees
 * what both the gateway and its cluster allow.
 */
import { OPERATIONS_NOT_ASKED, bitsOf } from '../../../security/authorized-operations.ts';
import { Operation, ResourceType } from '../../../security/acl.ts';
import {
  CLUSTER,
  onAnswer,
  type AccessCall,
  type AccessRule,
  type Fields,
  type Resource,
} from './rule.ts';

const OPERATIONS: readonly Operation[] = Object.values(Operation);

const isAsked = (bits: unknown): bits is number =>
  typeof bits === 'number' && bits !== OPERATIONS_NOT_ASKED;

const allowedOf = (call: AccessCall, bits: number, resource: Resource): number =>
  bitsOf(OPERATIONS.filter((it) => (bits & (1 << it)) !== 0 && call.mayDo(it, resource)));

const ofItems = (type: ResourceType, list: string, name: string, field: string): AccessRule =>
  onAnswer((call, answer) => ({
    ...answer,
    [list]: (answer[list] as readonly Fields[]).map((item) => {
      const bits = item[field];
      const resource = { type, name: (item[name] ?? '') as string };
      return isAsked(bits) ? { ...item, [field]: allowedOf(call, bits, resource) } : item;
    }),
  }));

export const operationsOnTopics: AccessRule = ofItems(
  ResourceType.TOPIC,
  'topics',
  'name',
  'topicAuthorizedOperations',
);

export const operationsOnGroups: AccessRule = ofItems(
  ResourceType.GROUP,
  'groups',
  'groupId',
  'authorizedOperations',
);

/** A client that may not describe the cluster gets no operation, as in Kafka. */
export const operationsOnCluster: AccessRule = onAnswer((call, answer) => {
  const bits = answer['clusterAuthorizedOperations'];
  const hasVersions = ((answer['memberVersions'] ?? []) as readonly unknown[]).length > 0;
  const hasStalls = ((answer['stalledReplicas'] ?? []) as readonly unknown[]).length > 0;
  if (!isAsked(bits) && !hasVersions && !hasStalls) return answer;
  const isVisible = call.mayDo(Operation.DESCRIBE, CLUSTER);
  return {
    ...answer,
    ...(isAsked(bits) && {
      clusterAuthorizedOperations: isVisible ? allowedOf(call, bits, CLUSTER) : 0,
    }),
    // The versions of the brokers tell which weaknesses they have.
    ...(!isVisible && { memberVersions: [], stalledReplicas: [] }),
  };
});
