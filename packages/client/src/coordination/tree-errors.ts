/** Defines the client's errors for operations on the coordination tree, Odradek's ZooKeeper-like store. */
import { TreeResult } from '@odradek/protocol';
import { ClientError } from '../errors/errors.ts';
import type { ClientErrorOptions } from '../errors/errors.ts';

export type TreeErrorCode = Exclude<keyof typeof TreeResult, 'ok'>;

/** The tree rejected an operation, and nothing was changed. `code` is the reason. */
export class TreeRefused extends ClientError {
  override readonly name = 'TreeRefused';
  readonly code: TreeErrorCode;
  /** The position of the rejected operation in the list that was passed to `multi`. */
  readonly opIndex: number;
  readonly retriable: boolean;

  constructor(code: TreeErrorCode, message: string, opIndex = 0) {
    super(message);
    this.code = code;
    this.opIndex = opIndex;
    this.retriable = code === 'overloaded';
  }
}

/** It is not known whether a write took effect. Read with `fresh: true` before you try again. */
export class OutcomeUnknown extends ClientError {
  override readonly name = 'OutcomeUnknown';
  readonly retriable = false;

  constructor(options: ClientErrorOptions) {
    super('it is not known whether the tree was changed: read it before you try again', options);
  }
}

/**
 * The session has ended. Its locks are released, and its ephemeral nodes are deleted. The next call that needs a
 * session opens a new one.
 */
export class SessionLost extends ClientError {
  override readonly name = 'SessionLost';
  readonly retriable = false;
}

const NAMES = new Map(Object.entries(TreeResult).map(([name, code]) => [code as number, name]));

/** A code of a newer broker that is not in this table becomes `invalidPath`. */
export const treeErrorCode = (result: number): TreeErrorCode =>
  (NAMES.get(result) ?? 'invalidPath') as TreeErrorCode;
