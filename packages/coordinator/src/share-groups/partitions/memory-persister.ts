/**
 * An in-memory `SharePersister` for tests. A persister stores, for each share group and partition, the delivery state
 * of the records. In a real broker, the persister sends this state to the share coordinator.
 */
import { ErrorCode } from '@odradek/protocol';
import type {
  ReadStateResult,
  SharePartitionKey,
  SharePartitionState,
  SharePartitionWrite,
  SharePersister,
  StateBatch,
} from './persister.ts';

const nameOf = ({ groupId, topicId, partition }: SharePartitionKey): string =>
  `${groupId}\n${topicId}\n${partition}`;

export class MemoryPersister implements SharePersister {
  readonly #states = new Map<string, SharePartitionState>();

  async read(key: SharePartitionKey): Promise<ReadStateResult> {
    const state = this.#states.get(nameOf(key));
    return {
      errorCode: ErrorCode.NONE,
      state: state ?? { stateEpoch: 0, startOffset: -1, batches: [] },
    };
  }

  async write(key: SharePartitionKey, write: SharePartitionWrite): Promise<ErrorCode> {
    const { stateEpoch, startOffset, givenUp = this.#states.get(nameOf(key))?.givenUp } = write;
    const before = this.#states.get(nameOf(key))?.batches ?? [];
    const batches = [...before.flatMap((it) => without(it, write.batches)), ...write.batches]
      .filter(({ lastOffset }) => lastOffset >= startOffset)
      .sort((a, b) => a.firstOffset - b.firstOffset);
    this.#states.set(nameOf(key), { stateEpoch, startOffset, batches, givenUp });
    return ErrorCode.NONE;
  }
}

/** Returns the parts of a batch that the newer batches do not cover. */
function without(batch: StateBatch, newer: readonly StateBatch[]): readonly StateBatch[] {
  let parts: readonly StateBatch[] = [batch];
  for (const { firstOffset, lastOffset } of newer)
    parts = parts.flatMap((part) => [
      ...(part.firstOffset < firstOffset
        ? [{ ...part, lastOffset: Math.min(part.lastOffset, firstOffset - 1) }]
        : []),
      ...(part.lastOffset > lastOffset
        ? [{ ...part, firstOffset: Math.max(part.firstOffset, lastOffset + 1) }]
        : []),
    ]);
  return parts;
}
