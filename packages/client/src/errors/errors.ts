/** All errors of the client. Those that need no table of Kafka's codes are apart, because pages with rooms load only them. */
import { errorName as errorNameOf, isRetriableCode } from '@odradek/protocol/basics';
import { ClientError } from './client-errors.ts';
import { adviceOn, adviceOnSize } from './error-advice.ts';

export * from './client-errors.ts';

/** Where a broker's error happened. */
export interface ErrorPlace {
  /** The API that was called: "CreateTopics". */
  readonly api?: string;
  readonly topic?: string;
  readonly partition?: number;
  /** The broker's own message, if it sent one. */
  readonly detail?: string | null;
  /** Overrides what Kafka's error table says about the code. */
  readonly retriable?: boolean;
  readonly broker?: string;
  /** The size of the batch that the broker has refused. */
  readonly batchBytes?: number | undefined;
}

const UNKNOWN_SERVER_ERROR = -1;

/**
 * A broker answered with an error code. `errorName` is Kafka's name of the code. Whether the error is `retriable` comes
 * from Kafka's error table.
 */
export class BrokerError extends ClientError {
  override readonly name = 'BrokerError';
  /** Kafka's number of the error. */
  readonly code: number;
  /** Kafka's name of the error: "UNKNOWN_TOPIC_OR_PARTITION". */
  readonly errorName: string;
  readonly retriable: boolean;
  readonly topic: string | undefined;
  readonly partition: number | undefined;

  constructor(code: number, place: ErrorPlace = {}) {
    const { api, topic, partition, detail, retriable, broker, batchBytes } = place;
    const errorName = errorNameOf(code);
    const subject =
      topic === undefined ? api : partition === undefined ? topic : `${topic}-${partition}`;
    // The broker may be newer than this client's error table.
    const isUnknown = errorName === 'UNKNOWN_SERVER_ERROR' && code !== UNKNOWN_SERVER_ERROR;
    const reason =
      adviceOnSize(code, batchBytes, detail) ??
      (detail || (isUnknown ? `error code ${code}` : adviceOn(code)));
    super(
      (subject === undefined ? '' : `${subject}: `) +
        (reason === undefined ? errorName : `${reason} (${errorName})`),
      broker === undefined ? {} : { broker },
    );
    this.code = code;
    this.errorName = errorName;
    this.retriable = retriable ?? isRetriableCode(code);
    this.topic = topic;
    this.partition = partition;
  }
}

/** Throws `BrokerError` unless `code` is 0. */
export function check(code: number, place?: ErrorPlace): void {
  if (code !== 0) throw new BrokerError(code, place);
}
