/**
 * Sends the requests of access-matrix.test.ts through a gateway, and compares the responses with the stored ones of
 * Apache Kafka. One gateway checks the ACLs itself. The other one forwards the logins to a cluster that has the ACLs.
 *
 * A request with topic ids meets a new gateway, which knows no topic yet.
 */
import type { RunningGateway } from '@odradek/node';
import { describe, expect, it } from 'vitest';
import {
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../packages/broker/src/security/acl.ts';
import { gatewayTo, type GatewayOptions } from '../gateway/tools.ts';
import { freePort } from '../support/free-port.ts';
import { KafkaAnswers } from '../support/kafka-answers.ts';
import { connectAs, plainUsers } from '../support/plain-users.ts';
import { until } from '../support/until.ts';
import { api } from '../support/wire-api.ts';
import { WireClient } from '../support/wire-client.ts';
import { acls, askAll, cases, comparable, users, type Case } from './access-matrix/cases.ts';
import { COMMON, startOdradek, type Acl, type SecuredCluster } from './access-matrix/clusters.ts';
import type { Outcome } from './access-matrix/outcome.ts';
import { requests, type World } from './access-matrix/requests.ts';

type Answers = Readonly<Record<string, Outcome>>;

/** What a gateway does not offer: requests between brokers, the administration of a cluster, and Odradek's own APIs. */
const NOT_OFFERED: readonly string[] =
  `AddPartitionsToTxn-5 WriteTxnMarkers DescribeAcls CreateAcls DeleteAcls AlterReplicaLogDirs
  DescribeLogDirs ElectLeaders AlterPartitionReassignments ListPartitionReassignments DescribeClientQuotas
  AlterClientQuotas DescribeUserScramCredentials AlterUserScramCredentials DescribeQuorum UnregisterBroker
  DescribeTopicPartitions AddRaftVoter RemoveRaftVoter InitializeShareGroupState ReadShareGroupState
  WriteShareGroupState DeleteShareGroupState ReadShareGroupStateSummary OpenTreeSession RenewTreeSession
  CloseTreeSession ReadTree WriteTree WatchTree DescribeActors AlterLink DescribeLinks InspectRooms UpdateFeatures`.split(
    /\s+/,
  );

/** By API: the error of Kafka for a user without rights, and the one that takes its place. */
type Differences = Readonly<Record<string, readonly [kafka: string, gateway: string]>>;

const FORWARDED_DIFFERENCES: Differences = {
  // The gateway first looks for the group's coordinator with the client's login, which the cluster refuses.
  TxnOffsetCommit: ['TRANSACTIONAL_ID_AUTHORIZATION_FAILED', 'GROUP_AUTHORIZATION_FAILED'],
  // The gateway has no session of this user, so nothing is sent to the cluster.
  ShareAcknowledge: ['GROUP_AUTHORIZATION_FAILED', 'SHARE_SESSION_NOT_FOUND'],
};

const withDifference = (kafka: Answers, [before, after]: Differences[string]): Answers => {
  const changed = Object.fromEntries(
    Object.entries(kafka['withoutRights']!).map(([path, text]) => [
      path,
      text === before ? after : text,
    ]),
  );
  return { ...kafka, anonymous: changed, withoutRights: changed };
};

interface Mode extends GatewayOptions {
  readonly hasOpenListener: boolean;
  readonly differences: Differences;
}

const dependsOnKnownTopics = ({ name, version }: Case, world: World): boolean =>
  name === 'Metadata' || JSON.stringify(requests[name]!.body(version, world)).includes(world.words);

const nameOf = (codes: Readonly<Record<string, number>>, code: number): string =>
  Object.keys(codes).find((name) => codes[name] === code)!;

const asListed = ({ resourceName, principal, host, ...acl }: Acl): object => ({
  resourceType: nameOf(ResourceType, acl.resourceType),
  patternType: nameOf(PatternType, acl.resourcePatternType),
  operation: nameOf(Operation, acl.operation),
  permission: nameOf(Permission, acl.permissionType),
  resourceName,
  principal,
  host,
});

const MODES: Readonly<Record<string, Mode>> = {
  'with ACLs of its own': {
    config: { ...COMMON, 'sasl.jaas.config': plainUsers(['admin', ...users]) },
    acls: acls.map(asListed),
    hasOpenListener: true,
    differences: {},
  },
  'that forwards logins': {
    config: { 'sasl.enabled.mechanisms': 'PLAIN', 'odradek.gateway.forward.logins': 'true' },
    hasOpenListener: false,
    differences: FORWARDED_DIFFERENCES,
  },
};

describe.each(Object.entries(MODES))(
  'a gateway %s',
  (_, { config, acls: rules, hasOpenListener, differences }) => {
    it('gives the answers of Apache Kafka', async () => {
      const behind = await startOdradek(users, acls);
      const [port, openPort] = [await freePort(), await freePort()];
      const open = hasOpenListener ? `,PLAINTEXT://127.0.0.1:${openPort}` : '';
      const start = async (): Promise<RunningGateway> => {
        const started = await gatewayTo([`127.0.0.1:${behind.port}`], {
          config: { ...config, listeners: `SASL_PLAINTEXT://127.0.0.1:${port}${open}` },
          sasl: { mechanism: 'plain', username: 'admin', password: 'admin' },
          ...(rules && { acls: rules }),
        });
        await until(() => started.gateway.isReady);
        return started;
      };
      // Without a listener for them, the user without rights takes the place of clients without a login.
      const connect: SecuredCluster['connect'] = (user) =>
        user === undefined && hasOpenListener
          ? WireClient.connect({ host: '127.0.0.1', port: openPort })
          : connectAs(user ?? 'nobody', port);
      const stored = new KafkaAnswers(new URL('access-matrix/', import.meta.url));
      const notOffered = new Set<string>();
      let gateway = await start();
      try {
        const admin = await connect('admin');
        const { apiKeys } = await admin.request(api.apiVersions, 0, {});
        admin.close();
        for (const each of cases) {
          const offered = apiKeys.find(({ apiKey }) => apiKey === each.api.request.info.key);
          if (offered === undefined || each.version > offered.maxVersion) {
            notOffered.add(offered === undefined ? each.name : each.user);
            continue;
          }
          if (dependsOnKnownTopics(each, behind.world)) {
            await gateway.stop();
            gateway = await start();
          }
          const kafka = stored.answerTo(each.user) as Answers;
          const difference = differences[each.name];
          const expected = difference === undefined ? kafka : withDifference(kafka, difference);
          const answers = await askAll({ ...behind, connect }, each);
          expect.soft(comparable(each.name, answers), each.user).toEqual(expected);
        }
        expect([...notOffered].filter((it) => !NOT_OFFERED.includes(it))).toEqual([]);
      } finally {
        await gateway.stop();
        await behind.dispose();
      }
    });
  },
);
