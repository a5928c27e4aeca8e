/**
 * Decides when a log looks for new deletion marks (cleaner/erasure.ts), and stores how far it has got. A pass is due
 * whenever the high watermark is above this checkpoint. So it does not matter whether the setting or a mark arrives
 * first, and an idle log has no timer.
 */
import { erase } from '#cleaner';
import { MalformedBatch, recordsIn, type BatchView } from '@odradek/protocol';
import { SEAL_HEADER } from '@odradek/protocol/seal';
import { ERASURE_DELAY_MS, ERASURE_RETRY_MS, OWNER_CHUNK_LOG_BYTES } from './limits.ts';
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

export function scheduleErasure(log: LogState, delayMs = ERASURE_DELAY_MS): void {
  const mayHaveMarks = log.config.erases === true && log.highWatermark > log.erasedOffset;
  if (!mayHaveMarks && !log.isOwnerIndexDue) return;
  if (log.erasureTimer !== undefined || log.writer.failure !== undefined) return;
  log.erasureTimer = log.ports.clock.setTimeout(() => void runPass(log), delayMs);
}

/** The timer stays set during the pass, so that passes never overlap. */
async function runPass(log: LogState): Promise<void> {
  let pauseMs = ERASURE_RETRY_MS;
  try {
    // A large log spends at most half of its time on erasure, and more marks share the next pass.
    pauseMs = Math.max(ERASURE_DELAY_MS, (await erase(log)).tookMs);
  } catch (error) {
    if (log.writer.failure === undefined)
      log.ports.logger.error('erasure failed and will be tried again', {
        folder: log.folder,
        error,
      });
  }
  log.erasureTimer = undefined;
  scheduleErasure(log, pauseMs);
}
