/**
 * Defines the request and response of BrokerRegistration (API key 62) in versions 0 to 4. All versions are flexible.
 *
 * Changes by version:
 *
 * - 1: migration from ZooKeeper
 * - 2: directory ids (KIP-858)
 * - 3: the previous broker epoch (KIP-966)
 * - 4: the request can contain features whose minimum version is 0
 */
import {
  array,
  boolean,
  errorCode,
  int16,
  int32,
  int64,
  string,
  uint16,
  uuid,
} from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { throttleTimeMs } from './common-fields.ts';

/** Far above the tags that Apache Kafka assigns. */
const EXTENSION_TAG = 10_000;

/** Registers a starting broker with the controller (KIP-631). */
export const brokerRegistrationRequest = /*@__PURE__*/ message(
  { key: 62, name: 'BrokerRegistrationRequest', versions: [0, 4], flexible: 0 },
  () => ({
    brokerId: int32(),
    clusterId: string(),
    /** A new id for each start of the process. */
    incarnationId: uuid(),
    listeners: array({
      name: string(),
      host: string(),
      port: uint16(),
      securityProtocol: int16(),
    }),
    features: array({
      name: string(),
      minSupportedVersion: int16(),
      maxSupportedVersion: int16(),
    }),
    rack: string({ nullable: true }),
    isMigratingZkBroker: boolean({ since: 1, default: false }),
    logDirs: array(uuid(), { since: 2 }),
    /** The epoch before a clean shutdown, otherwise -1. */
    previousBrokerEpoch: int64({ since: 3, default: -1 }),
    /** An extension of Odradek: the broker's version of Odradek. */
    softwareVersion: string({ since: 0, default: '', tag: EXTENSION_TAG }),
  }),
);
export type BrokerRegistrationRequest = Body<typeof brokerRegistrationRequest>;

/**
 * Possible errors: DUPLICATE_BROKER_REGISTRATION, INCONSISTENT_CLUSTER_ID, INVALID_REGISTRATION, UNSUPPORTED_VERSION
 * and NOT_CONTROLLER.
 */
export const brokerRegistrationResponse = /*@__PURE__*/ message(
  { key: 62, name: 'BrokerRegistrationResponse', versions: [0, 4], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    brokerEpoch: int64({ default: -1 }),
    /** An extension of Odradek: the reason for UNSUPPORTED_VERSION. */
    reason: string({ since: 0, default: '', tag: EXTENSION_TAG }),
  }),
);
export type BrokerRegistrationResponse = Body<typeof brokerRegistrationResponse>;
