/**
 * Defines the request and response of AlterLink (API key 20107) in version 0, which is flexible.
 *
 * The request creates, promotes or deletes a cluster link. A link copies topics from another cluster. When the link is
 * promoted, the copying ends, and clients can write to the copies. Kafka has no such API.
 */
import { array, boolean, errorCode, int8, string } from '../schema/fields.ts';
import { type Body, message } from '../schema/message.ts';
import { errorMessage, throttleTimeMs } from './common-fields.ts';

export const LinkAction = { create: 0, promote: 1, delete: 2 } as const;

export const alterLinkRequest = /*@__PURE__*/ message(
  { key: 20107, name: 'AlterLinkRequest', versions: [0, 0], flexible: 0 },
  () => ({
    name: string(),
    /** See LinkAction. */
    action: int8(),
    /** Only for `promote`: do not wait for records that cannot be copied. */
    isForced: boolean({ default: false }),
    /** The following fields are only for `create`. `from`: the other cluster is the source of the topics. */
    direction: string({ default: 'from' }),
    /** Addresses of the other cluster, such as "kafka-1:9092". */
    addresses: array(string()),
    /** Names of topics; `*` stands for any characters. */
    topics: array(string()),
    /** Groups whose committed offsets are copied; `*` stands for any characters. */
    groups: array(string()),
    /** Settings of Kafka's clients for the connection to the other cluster. */
    settings: array({ name: string(), value: string() }),
  }),
);
export type AlterLinkRequest = Body<typeof alterLinkRequest>;

/**
 * After `promote`, the promotion has only begun: DescribeLinks returns its progress.
 *
 * DUPLICATE_RESOURCE, RESOURCE_NOT_FOUND: the link exists already, or does not exist. INVALID_CONFIG: the settings
 * cannot be used. INVALID_REQUEST: the broker cannot run this link.
 */
export const alterLinkResponse = /*@__PURE__*/ message(
  { key: 20107, name: 'AlterLinkResponse', versions: [0, 0], flexible: 0 },
  () => ({
    throttleTimeMs: throttleTimeMs(),
    errorCode: errorCode(),
    errorMessage: errorMessage(),
  }),
);
export type AlterLinkResponse = Body<typeof alterLinkResponse>;
