import { Queue, type Queued } from '../../queue.ts';

export interface LedgerEntry<Entry> extends Queued<Entry> {
  readonly bytes: number;
}

/**
 * The unanswered writes of a page or of the server's code, in the order of their arrival. Whoever extends it adds the
 * limits. The writes are its links, so it allocates nothing, and keeps nothing of a write that is answered.
 */
export class Ledger<Entry extends LedgerEntry<Entry>> extends Queue<Entry> {
  bytes = 0;

  override push(write: Entry): void {
    super.push(write);
    this.bytes += write.bytes;
  }

  override remove(write: Entry): boolean {
    const wasUnanswered = super.remove(write);
    if (wasUnanswered) this.bytes -= write.bytes;
    return wasUnanswered;
  }
}
