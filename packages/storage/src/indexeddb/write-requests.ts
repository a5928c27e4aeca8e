/**
 * Declares the types for write requests: changes to a file, such as an append or a truncation. The requests wait in a
 * queue until group-writer.ts applies them to the IndexedDB database that stores the files.
 */
import type { VolumeError } from '@odradek/ports';
import type { WriteTransaction } from './schema.ts';

/** What the writer needs from an open file. */
export interface WritableFile {
  readonly name: string;
  /** Returns the error for calls of this epoch, if an append has failed in it. */
  writeError(epoch: number): VolumeError | undefined;
  /** Returns the error if the file cannot be truncated to this size. `before` is its size at the time of the call. */
  truncateError(sizeBytes: number, before: number): VolumeError | undefined;
  truncated(): void;
  failEpoch(epoch: number, intactBytes: number, cause: VolumeError): void;
}

interface Settle {
  resolve(): void;
  reject(error: VolumeError): void;
}

export interface Append extends Settle {
  readonly kind: 'append';
  readonly file: WritableFile;
  readonly epoch: number;
  readonly position: number;
  readonly length: number;
  readonly chunks: readonly Uint8Array[];
}

export interface Truncate extends Settle {
  readonly kind: 'truncate';
  readonly file: WritableFile;
  /** The epoch that starts with this truncate. */
  readonly epoch: number;
  readonly sizeBytes: number;
  readonly previousSizeBytes: number;
}

/** Waits for the earlier transactions, and needs none of its own: all transactions have the volume's durability. */
export interface Sync extends Settle {
  readonly kind: 'sync';
  readonly file: WritableFile;
  readonly epoch: number;
}

/** A change of a file that is not open, for example its removal. Also deletes the file's bytes in the journal. */
export interface Change extends Settle {
  readonly kind: 'change';
  /** Names the operation for errors: "remove of topic-0/0.log". */
  readonly what: string;
  readonly name: string;
  readonly work: (transaction: WriteTransaction) => Promise<void> | void;
}

export type Write = Append | Truncate | Sync | Change;

/** A write without its promise, which the queue creates. */
export type WriteRequest<T extends Write = Write> = T extends Write ? Omit<T, keyof Settle> : never;
