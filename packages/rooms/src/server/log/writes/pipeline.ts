/**
 * The batches that a server has appended directly, each behind the other, before the first was committed.
 *
 * Together they are as good as one batch. The leader takes each only if it directly follows the one before, and a log
 * loses records only at its end. So none is committed without all earlier ones, and no other server's is between them.
 */
import { incrementSequence } from '@odradek/protocol';
import type { DirectPort } from '../direct-port.ts';
import type { Batch } from './decided-lanes.ts';

export class Pipeline {
  readonly port: DirectPort;
  /** False once further writes have to be decided by what these batches leave. */
  mayGrow = true;
  /** Behind its last record. */
  endOffset = -1;
  #nextSequence: number;

  constructor(port: DirectPort, nextSequence: number) {
    this.port = port;
    this.#nextSequence = nextSequence;
  }

  /** Returns false if the leader has not taken the batch. */
  append({ writes, records }: Batch): boolean {
    if (!this.port.appendAndHold(records, this.#nextSequence)) return (this.mayGrow = false);
    this.#nextSequence = incrementSequence(this.#nextSequence, records.length);
    this.endOffset = records.at(-1)!.offset + 1;
    for (const write of writes) {
      write.wasSent = true;
      write.pipeline = this;
    }
    if (writes.at(-1)!.key === '') this.mayGrow = false;
    return true;
  }
}
