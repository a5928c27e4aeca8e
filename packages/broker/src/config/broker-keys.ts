/**
 * All configuration keys of a broker. Keys that also exist in Kafka have the same names as in Kafka. The other keys
 * begin with `odradek.`.
 */
import type { ValueOf } from './key.ts';
import { amqpKeys } from './keys/amqp.ts';
import { authorizationKeys } from './keys/authorization.ts';
import { clusterKeys } from './keys/cluster.ts';
import { consumerGroupKeys } from './keys/consumer-groups.ts';
import { groupKeys } from './keys/groups.ts';
import { identityKeys } from './keys/identity.ts';
import { logKeys } from './keys/log.ts';
import { networkKeys } from './keys/network.ts';
import { quotaKeys } from './keys/quotas.ts';
import { saslKeys } from './keys/sasl.ts';
import { shareCoordinatorKeys } from './keys/share-coordinator.ts';
import { shareGroupKeys } from './keys/share-groups.ts';
import { tlsKeys } from './keys/tls.ts';
import { topicDefaultKeys } from './keys/topics.ts';
import { transactionKeys } from './keys/transactions.ts';
import { keysWithoutEffect } from './keys/without-effect.ts';
import { zookeeperKeys } from './keys/zookeeper.ts';

export const brokerKeys = {
  ...identityKeys,
  ...clusterKeys,
  ...networkKeys,
  ...amqpKeys,
  ...zookeeperKeys,
  ...tlsKeys,
  ...saslKeys,
  ...authorizationKeys,
  ...quotaKeys,
  ...logKeys,
  ...topicDefaultKeys,
  ...groupKeys,
  ...consumerGroupKeys,
  ...shareGroupKeys,
  ...shareCoordinatorKeys,
  ...transactionKeys,
  ...keysWithoutEffect,
} as const;

export type BrokerKey = keyof typeof brokerKeys;
export type BrokerConfig = { readonly [K in BrokerKey]: ValueOf<(typeof brokerKeys)[K]> };

export const isBrokerKey = (name: string): name is BrokerKey => Object.hasOwn(brokerKeys, name);
