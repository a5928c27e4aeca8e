/**
 * Collects proposals, which are requests to change the cluster's metadata, and encodes their records as one batch for
 * the metadata log.
 */
import type { Crc32c } from '@odradek/ports';
import { buildBatch, offset, type LeaderEpoch, type Offset } from '@odradek/protocol';
import type { QuorumError } from '../errors.ts';
import type { Decision } from '../tree/decide.ts';
import type { Draft } from '../tree/draft.ts';
import type { OpResult, TreeError } from '../tree/operation.ts';
import { encodeRecords } from '../tree/record-codec.ts';
import type { TreeRecord } from '../tree/record.ts';

export type Outcome =
  /** `offset` is the offset of the last record. A tree that contains this record contains the whole proposal. */
  | { readonly status: 'committed'; readonly offset: Offset; readonly results: readonly OpResult[] }
  | { readonly status: 'refused'; readonly error: TreeError };

/** A caller that waits for the outcome of its proposal. */
export interface Proposer {
  readonly outcome: Outcome;
  readonly resolve: (outcome: Outcome) => void;
  readonly reject: (error: QuorumError) => void;
}

export class OpenBatch {
  readonly baseOffset: Offset;
  readonly timeMs: number;
  readonly records: TreeRecord[] = [];
  readonly proposers: Proposer[] = [];
  /** The changes of all records. Undefined while there are none. */
  draft: Draft | undefined;
  /** Size of all paths and values. */
  sizeBytes = 0;

  constructor(baseOffset: Offset, timeMs: number) {
    this.baseOffset = baseOffset;
    this.timeMs = timeMs;
  }

  get nextOffset(): Offset {
    return offset(this.baseOffset + this.records.length);
  }

  /** The decision must be based on `draft`, if there is one. */
  add(decision: Decision): Promise<Outcome> {
    if (decision.status === 'refused') return this.waitFor(decision);
    if (this.draft === undefined) this.draft = decision.draft;
    else this.draft.merge(decision.draft);
    for (const record of decision.records) this.records.push(record);
    this.sizeBytes += decision.sizeBytes;
    return this.waitFor({
      status: 'committed',
      offset: offset(this.nextOffset - 1),
      results: decision.results,
    });
  }

  waitFor(outcome: Outcome): Promise<Outcome> {
    return new Promise((resolve, reject) => this.proposers.push({ outcome, resolve, reject }));
  }

  encode(leaderEpoch: LeaderEpoch, crc32c: Crc32c): Uint8Array {
    const { baseOffset, timeMs: timestampMs } = this;
    const records = encodeRecords(this.records).map((value) => ({ timestampMs, key: null, value }));
    return buildBatch({ baseOffset, leaderEpoch, records, crc32c });
  }
}
