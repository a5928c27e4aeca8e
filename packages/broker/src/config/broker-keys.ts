/**
 * All configuration keys of a broker. Keys that also exist in Kafka have the same names as in Kafka. The other keys
 * begin with `odradek.`.
 */
import type { ValueOf } from './key.ts';
import { amqpKeys } from './keys/amqp.ts';
import { authorizationKeys } from '../parts/security/access/keys.ts';
import { clusterKeys } from './keys/cluster.ts';
import { consumerGroupKeys } from '../parts/consumer-groups/keys.ts';
import { groupKeys } from '../parts/groups/keys.ts';
import { identityKeys } from './keys/identity.ts';
import { logKeys } from './keys/log.ts';
import { networkKeys } from './keys/network.ts';
import { quotaKeys } from '../parts/quotas/keys.ts';
import { saslKeys } from '../parts/security/sasl/keys.ts';
import { shareCoordinatorKeys } from '../parts/share-groups/state/keys.ts';
import { shareGroupKeys } from '../parts/share-groups/keys.ts';
import { tlsKeys } from './keys/tls.ts';
import { topicDefaultKeys } from './keys/topics.ts';
import { transactionKeys } from '../parts/transactions/keys.ts';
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
