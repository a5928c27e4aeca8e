/**
 * Defines the request and response of DescribeCluster (API key 60) in versions 0 to 2. All versions are flexible.
 *
 * Changes by version:
 *
 * - 1: a client can ask for the controllers instead of the brokers (KIP-919)
 * - 2: the response can include fenced brokers (KIP-1073)
 */
import { array, boolean, errorCode, int8, int32, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { authorizedOperations, errorMessage, throttleTimeMs } from './common-fields.ts';

/** Far above the tags that Apache Kafka assigns. */
const EXTENSION_TAG = 10_000;

/** Returns the brokers, the controller and the id of the cluster (KIP-700). */
export const describeClusterRequest = /*@__PURE__*/ message(
  { key: 60, name: 'DescribeClusterRequest', versions: [0, 2], flexible: 0 },
  () => ({
    includeClusterAuthorizedOperations: boolean(),
    /** 1: brokers. 2: controllers. */
    endpointType: int8({ since: 1, default: 1 }),
    includeFencedBrokers: boolean({ since: 2 }),
    /** An extension of Odradek: asks for `memberVersions`. Other brokers ignore the field. */
    wantsVersions: boolean({ since: 0, default: false, tag: EXTENSION_TAG }),
    /** An extension of Odradek: asks for `metadataStamp`. */
    wantsStamp: boolean({ since: 0, default: false, tag: EXTENSION_TAG + 1 }),
    /** An extension of Odradek: asks for `stalledReplicas`. */
    wantsStalls: boolean({ since: 0, default: false, tag: EXTENSION_TAG + 2 }),
  }),
);
export type DescribeClusterRequest = Body<typeof describeClusterRequest>;

/** Possible errors: MISMATCHED_ENDPOINT_TYPE and UNSUPPORTED_ENDPOINT_TYPE. */
export const describeClusterResponse = /*@__PURE__*/ message(
  { key: 60, name: 'DescribeClusterResponse', versions: [0, 2], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    errorMessage: errorMessage(),
    endpointType: int8({ since: 1, default: 1 }),
    clusterId: string(),
    controllerId: int32({ default: -1 }),
    brokers: array({
      brokerId: int32(),
      host: string(),
      port: int32(),
      rack: string({ nullable: true, default: null }),
      isFenced: boolean({ since: 2 }),
    }),
    clusterAuthorizedOperations: authorizedOperations(),
    /** An extension of Odradek: the registered brokers and the voters, for a client that may describe the cluster. */
    memberVersions: array(
      {
        nodeId: int32(),
        /** The version of Odradek. Null if it is not known. */
        version: string({ nullable: true }),
        /** The features that the member keeps the cluster from using. */
        lacks: array(string()),
      },
      { since: 0, tag: EXTENSION_TAG },
    ),
    /**
     * An extension of Odradek: while this text stays the same, Metadata reports the same brokers, topics and leaders on
     * this connection.
     */
    metadataStamp: string({ since: 0, default: '', tag: EXTENSION_TAG + 1 }),
    /** An extension of Odradek: this broker's replicas that make no progress, for a client that may describe the cluster. */
    stalledReplicas: array(
      { topic: string(), partition: int32(), reason: string() },
      { since: 0, tag: EXTENSION_TAG + 2 },
    ),
  }),
);
export type DescribeClusterResponse = Body<typeof describeClusterResponse>;
