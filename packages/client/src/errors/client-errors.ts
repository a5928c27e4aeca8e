/** The client's error classes. To handle an error, an application can check its class or its `retriable` property. */
import type { Endpoint } from '@odradek/ports';

/** What an error has besides its message. */
export interface ClientErrorOptions {
  readonly cause?: unknown;
  /** The broker that the error is about, as "host:port". */
  readonly broker?: string;
}

/**
 * The base class of all errors that the client throws or rejects with, apart from the RangeError or TypeError that it
 * throws for a wrong argument. The field `retriable` is true if the same call may succeed later without a change of the
 * program. Most methods have already retried for some time before they reject. If the error is about a particular
 * broker, `broker` has its address as "host:port". `cause` is the underlying error.
 */
export abstract class ClientError extends Error {
  abstract readonly retriable: boolean;
  readonly broker: string | undefined;

  constructor(message: string, { cause, broker }: ClientErrorOptions = {}) {
    super(message, cause === undefined ? undefined : { cause });
    this.broker = broker;
  }
}

/**
 * The connection could not be opened, or was lost before the response arrived. In the second case the broker may have
 * carried out the request.
 */
export class ConnectionLost extends ClientError {
  override readonly name = 'ConnectionLost';
  readonly retriable = true;
}

/**
 * The broker sent no response within `requestTimeoutMs`, but may have carried out the request. The client has closed
 * the connection, because later responses would have to wait for this one. The client also uses this error to refuse a
 * new request when too many requests are already queued on the connection. In that case, the request was not sent.
 */
export class RequestTimedOut extends ClientError {
  override readonly name = 'RequestTimedOut';
  readonly retriable = true;
}

/**
 * A broker rejected the user name, password or token of the option `sasl`, or does not offer the mechanism. The client
 * does not try again by itself.
 */
export class AuthenticationFailed extends ClientError {
  override readonly name = 'AuthenticationFailed';
  readonly retriable = false;
}

/**
 * None of the known addresses can be reached; the message has the reason for each. Check that a broker runs there. The
 * error is not retriable if something other than a Kafka broker answers, such as a web server.
 */
export class NoBrokerReachable extends ClientError {
  override readonly name = 'NoBrokerReachable';
  readonly retriable: boolean;

  constructor(
    message: string,
    options: ClientErrorOptions & { readonly retriable?: boolean } = {},
  ) {
    super(message, options);
    this.retriable = options.retriable ?? true;
  }
}

/**
 * The broker does not support an API, or supports only versions that this client does not. Upgrade the broker or the
 * client, whichever is older.
 */
export class UnsupportedApi extends ClientError {
  override readonly name = 'UnsupportedApi';
  readonly retriable = false;
}

/** The broker sent a response that breaks the protocol, or a damaged batch. */
export class ProtocolViolation extends ClientError {
  override readonly name = 'ProtocolViolation';
  readonly retriable = false;
}

/**
 * The client, bus, producer or consumer was closed, or the call's AbortSignal was aborted. If a signal was aborted,
 * `cause` is its reason.
 */
export class ClientClosed extends ClientError {
  override readonly name = 'ClientClosed';
  readonly retriable = false;
}

/**
 * The record is larger than `requestBytesMax` or `bufferMemoryBytes` of the producer, or than a limit of rooms or
 * actors. The message names the limit, and says by how much the record passes it. Raise the limit, or send less.
 * For limits of the broker see `BrokerError` MESSAGE_TOO_LARGE.
 */
export class RecordTooLarge extends ClientError {
  override readonly name = 'RecordTooLarge';
  readonly retriable = false;
}

/**
 * A compression codec could not be loaded. In some environments, such as browsers, the client loads a codec only when
 * it first needs it. If that fails, the client tries again the next time it needs the codec.
 */
export class CodecUnavailable extends ClientError {
  override readonly name = 'CodecUnavailable';
  readonly retriable = true;
}

/**
 * The producer's buffer was full for `maxBlockMs`, because brokers accept records more slowly than the program sends
 * them. Send less at a time: wait for earlier records first.
 */
export class BufferFull extends ClientError {
  override readonly name = 'BufferFull';
  readonly retriable = true;
}

/**
 * A record was not acknowledged within `deliveryTimeoutMs`. `cause` is the last error. The record may still be in the
 * log. If you send it again, it may be written twice.
 */
export class DeliveryTimedOut extends ClientError {
  override readonly name = 'DeliveryTimedOut';
  readonly retriable = false;
}

/**
 * The broker does not accept this producer any more, or does not allow it to write. `cause` has the broker's error.
 * Create a new producer.
 */
export class ProducerFenced extends ClientError {
  override readonly name = 'ProducerFenced';
  readonly retriable = false;
}

/**
 * No offset is committed for a partition, or the offset is not in the log, and the consumer's `from` is 'none'. Call
 * `seek`, or set `from`.
 */
export class NoOffset extends ClientError {
  override readonly name = 'NoOffset';
  readonly retriable = false;
}

/**
 * The new leader's log ends before records that the consumer has read (KIP-320), and the consumer's `from` is 'none'.
 * Call `seek` to continue.
 */
export class LogTruncated extends ClientError {
  override readonly name = 'LogTruncated';
  readonly retriable = false;
}

/**
 * The group has given the partitions to another member before the offsets were committed. That member reads the records
 * again. `Admin.setGroupOffsets` rejects with this error if the group has members.
 */
export class CommitFailed extends ClientError {
  override readonly name = 'CommitFailed';
  readonly retriable = false;
}

/**
 * A consumer that reads a queue has lost its lock on a message, or cannot renew the lock. Another member of its group
 * might already be processing the message.
 */
export class LockLost extends ClientError {
  override readonly name = 'LockLost';
  readonly retriable = false;
}

/**
 * `Bus.close` has stopped waiting for handlers that were still running. Their messages are delivered again, perhaps
 * while the handlers still run. No call rejects with this error: it is passed to `onError` of `connect`.
 */
export class HandlersAbandoned extends ClientError {
  override readonly name = 'HandlersAbandoned';
  readonly retriable = false;
}

/** It is not known whether a transaction was committed. Either all of its records take effect, or none. */
export class OutcomeUnknown extends ClientError {
  override readonly name = 'OutcomeUnknown';
  readonly retriable = false;
}

/**
 * A key or value does not match the schema of its topic, or cannot be serialised or deserialised. The message says
 * which one, and why.
 */
export class SchemaMismatch extends ClientError {
  override readonly name = 'SchemaMismatch';
  readonly retriable = false;
}

/** Whether the same call may succeed later. */
export const isRetriable = (error: unknown): boolean =>
  error instanceof ClientError && error.retriable;

export { asError, messageOf } from '@odradek/ports/errors';

export const formatEndpoint = ({ host, port }: Endpoint): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;
