/**
 * The cases of the access matrix: each API in its lowest and its highest version, with a user who has exactly the
 * rights of the access table.
 */
import { handlers } from '@odradek/broker';
import { CLUSTER_NAME, ResourceType } from '../../../packages/broker/src/security/acl.ts';
import type { AccessRule, Right } from '../../../packages/broker/src/parts/security/access/rule.ts';
import { accessTable } from '../../../packages/broker/src/parts/security/access/table.ts';
import { apiOf, type Acl, type SecuredCluster } from './clusters.ts';
import { outcomeOf, type Outcome } from './outcome.ts';
import { ALLOWED, requests } from './requests.ts';

const ALLOW = 3;
const LITERAL = 3;

const rules: Readonly<Record<string, AccessRule>> = accessTable;
export const cases = handlers.flatMap(({ name, versions, request, response }) =>
  [...new Set(versions)].map((version) => {
    const rights = rules[name]!.rights(version);
    return { name, version, rights, api: apiOf(request, response), user: `${name}-${version}` };
  }),
);
export type Case = (typeof cases)[number];

export const allowedBy = ({ name }: Case) => {
  const { topic, group } = requests[name]!;
  return {
    [ResourceType.TOPIC]: topic ?? ALLOWED.topic,
    [ResourceType.GROUP]: group ?? ALLOWED.group,
    [ResourceType.TRANSACTIONAL_ID]: ALLOWED.transactionalId,
    [ResourceType.CLUSTER]: CLUSTER_NAME,
  } as Readonly<Record<number, string>>;
};

const aclFor = (each: Case, { operation, type }: Right): Acl => ({
  resourceType: type,
  resourceName: allowedBy(each)[type]!,
  resourcePatternType: LITERAL,
  principal: `User:${each.user}`,
  host: '*',
  operation,
  permissionType: ALLOW,
});

export const users = ['nobody', ...cases.map((it) => it.user)];
export const acls = cases.flatMap((it) => it.rights.map((right) => aclFor(it, right)));

const ask = async (cluster: SecuredCluster, each: Case, user?: string): Promise<Outcome> => {
  const client = await cluster.connect(user);
  const body = requests[each.name]!.body(each.version, cluster.world);
  try {
    return outcomeOf(await client.request(each.api, each.version, body as never), cluster.world);
  } finally {
    client.close();
  }
};

/**
 * Sends the request as a client that has not logged in, as a user without rights, as a user with exactly the rights of
 * the access table, and as a super user.
 */
export const askAll = async (cluster: SecuredCluster, each: Case) => ({
  anonymous: await ask(cluster, each),
  withoutRights: await ask(cluster, each, 'nobody'),
  withRights: await ask(cluster, each, each.user),
  superUser: await ask(cluster, each, 'admin'),
});

/** These responses differ between Odradek and Apache Kafka, but not because of rights. */
const DIFFERENCES: ReadonlySet<string> = new Set([
  // The brokers return different errors for markers in unknown partitions.
  'WriteTxnMarkers absent/0',
  // Odradek checks the producer before the partitions.
  'TxnOffsetCommit absent/0',
  // Apache Kafka also returns the operations for topics that do not exist.
  'DescribeTopicPartitions absent operations',
  // Apache Kafka adds an error that names no user.
  'DescribeUserScramCredentials ',
  // In Apache Kafka, a quorum that is configured with controller.quorum.voters cannot change.
  'AddRaftVoter ',
  'RemoveRaftVoter ',
  // The answer contains an allowed partition only if its state is already loaded.
  'ShareFetch words',
  'ShareFetch words/0',
  'ShareFetch hidden, superUser',
  'ShareFetch hidden/0, superUser',
]);

/** Earlier requests of a test may have created these groups and topics in Odradek, but not in Apache Kafka. */
const LEFT_OVER = new Set(['altered', 'heard', '__share_group_state']);

/** Leaves out what cannot be compared with Apache Kafka. */
export const comparable = (name: string, answers: Readonly<Record<string, Outcome>>): object =>
  Object.fromEntries(
    Object.entries(answers).map(([user, outcome]) => [
      user,
      Object.fromEntries(
        Object.entries(outcome).filter(
          ([path]) =>
            !DIFFERENCES.has(`${name} ${path}`) &&
            !DIFFERENCES.has(`${name} ${path}, ${user}`) &&
            !LEFT_OVER.has(path),
        ),
      ),
    ]),
  );
