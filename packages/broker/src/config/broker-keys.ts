/**
 * All configuration keys of a broker. Keys that also exist in Kafka have the same names as in Kafka. The other keys
 * begin with `odradek.`.
 */
import type { ValueOf } from './key.ts';
import { amqpKeys } from './keys/amqp.ts';
import { clusterKeys } from './keys/cluster.ts';
import { identityKeys } from './keys/identity.ts';
import { logKeys } from './keys/log.ts';
import { networkKeys } from './keys/network.ts';
import { roomsKeys } from './keys/rooms.ts';
import { tlsKeys } from './keys/tls.ts';
import { topicDefaultKeys } from './keys/topics.ts';
import { keysWithoutEffect } from './keys/without-effect.ts';
import { zookeeperKeys } from './keys/zookeeper.ts';
import {
  authorizationKeys,
  consumerGroupKeys,
  groupKeys,
  quotaKeys,
  saslKeys,
  shareCoordinatorKeys,
  shareGroupKeys,
  transactionKeys,
} from '../parts/keys.ts';

export const brokerKeys = {
  ...identityKeys,
  ...clusterKeys,
  ...networkKeys,
  ...amqpKeys,
  ...zookeeperKeys,
  ...roomsKeys,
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
