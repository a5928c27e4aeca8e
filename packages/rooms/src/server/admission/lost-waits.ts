/**
 * A lost write waits for an earlier one that another page has yet to bring. That page may never return, and the write holds up
 * its page's later writes to the room. So the wait is limited, for all these writes together and across connections.
 */
import type { FollowedPartition } from '../log/followed-partition.ts';
import { AwaitsLostWrite } from '../log/writes/write.ts';
import type { Prover } from './proofs.ts';
import type { SentWrite } from './validate-form.ts';

/** Twice the longest pause of a page between two attempts to connect. */
const WAIT_MS = 60_000;
const WAITS_MAX = 10_000;

interface Wait {
  /** Of the write that has begun it. */
  readonly sequence: number;
  readonly sinceMs: number;
  readonly wallMs: number;
}

const waitsByPartition = /*@__PURE__*/ new WeakMap<FollowedPartition, Map<string, Wait>>();

const nameOf = ({ writer }: Prover, { room }: SentWrite): string => `${writer.key}|${room}`;

/** Throws `AwaitsLostWrite`, unless the page has waited long enough in this room. A pending write brings the time of what it had seen. */
export function waitForLostWrite(
  sender: Prover,
  partition: FollowedPartition,
  write: SentWrite,
  seenMs = 0,
): void {
  const { clock } = sender.services;
  const waits = waitsByPartition.get(partition) ?? new Map<string, Wait>();
  waitsByPartition.set(partition, waits);
  const name = nameOf(sender, write);
  const madeMs = write.acceptedMs ?? Math.min(seenMs, clock.wallTimeMs());
  let wait = waits.get(name);
  // A write from after the start of the wait has met another restore.
  if (wait === undefined || (madeMs > wait.wallMs && write.sequence !== wait.sequence)) {
    wait = {
      sequence: write.sequence,
      sinceMs: clock.monotonicMs(),
      wallMs: Math.max(clock.wallTimeMs(), madeMs),
    };
    waits.set(name, wait);
    if (waits.size > WAITS_MAX) waits.delete(waits.keys().next().value!);
  }
  if (clock.monotonicMs() - wait.sinceMs < WAIT_MS) throw new AwaitsLostWrite();
}

/** The write has all that it needs. If it has waited for that, the page's next write may wait as long again. */
export function endWait(sender: Prover, partition: FollowedPartition, write: SentWrite): void {
  const waits = waitsByPartition.get(partition);
  const name = nameOf(sender, write);
  if (waits?.get(name)?.sequence === write.sequence) waits.delete(name);
}
