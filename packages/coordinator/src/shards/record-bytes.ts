/**
 * Types for the records in a coordinator's log. `RecordBytes` is an encoded record. `UnknownRecord` represents a record
 * that the coordinator cannot decode and therefore skips.
 */
export interface RecordBytes {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** A record that is skipped, and the reason. */
export interface UnknownRecord {
  readonly type: 'unknown';
  readonly reason: string;
}
