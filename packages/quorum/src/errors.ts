/**
 * Defines the errors that the metadata quorum throws, for example when the disk fails. They have no Kafka error codes,
 * and their messages say what to do. When the quorum merely refuses a metadata change, it does not throw: it returns
 * the reason as a `TreeError` value (tree/operation.ts).
 */
export type QuorumErrorKind =
  /**
   * The disk has refused an operation. The member has stopped. After a restart, changes that were not committed yet may
   * be there or not.
   */
  | 'storage'
  /** Stored bytes have changed since they were written, or contradict each other. */
  | 'corrupt'
  /** A newer version has written the record. A member must not skip a record of the metadata log. */
  | 'unknownRecord'
  /** The folder belongs to another node, or to another directory id of this node. */
  | 'foreignState'
  /** The configured set of voters is not allowed. */
  | 'unsupportedVoters'
  /** A majority of the voters has to answer the request and did not. Nothing has changed. */
  | 'unconfirmed'
  /**
   * The member was closed or lost its leadership while a proposal was waiting. It is unknown whether the proposal was
   * committed.
   */
  | 'interrupted';

export class QuorumError extends Error {
  override readonly name = 'QuorumError';
  readonly kind: QuorumErrorKind;
  constructor(kind: QuorumErrorKind, message: string, options: { cause?: unknown } = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.kind = kind;
  }
}

/**
 * Asserts an invariant. A failure is a bug of this package, not of the environment: callers must not catch the error
 * and continue.
 */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) violated(message);
}

/** For a check that runs for each record, where `invariant` would build its message each time. */
export function violated(message: string): never {
  throw new Error(`quorum invariant violated: ${message}`);
}

export { asError } from '@odradek/ports/errors';
