import { MalformedBatch, recordsIn, type BatchView } from '@odradek/protocol';
import { SEAL_HEADER } from '@odradek/protocol/seal';
import { OWNER_CHUNK_LOG_BYTES } from './limits.ts';
import type { LogState } from './log-state.ts';

/** A log of rooms keeps its owner index before its first deletion, which would otherwise have to read all of it. */
export function sampleBatch(log: LogState, batch: BatchView): void {
  if ((log.bytesSinceSample += batch.sizeBytes) < OWNER_CHUNK_LOG_BYTES) return;
  log.bytesSinceSample = 0;
  if (log.ports.volume.overwrite !== undefined)
    log.isOwnerIndexDue ||= log.config.erases === true || isOfRoomServer(batch);
}

function isOfRoomServer(batch: BatchView): boolean {
  try {
    const [first] = batch.compression === undefined ? recordsIn(batch) : [];
    return first?.headers.some(({ key }) => key === SEAL_HEADER) === true;
  } catch (error) {
    // A follower takes its leader's records as they are.
    if (error instanceof MalformedBatch) return false;
    throw error;
  }
}
