/**
 * Decides when a log looks for new deletion marks (cleaner/erasure.ts), and stores how far it has got. A pass is due
 * whenever the high watermark is above this checkpoint. So it does not matter whether the setting or a mark arrives
 * first, and an idle log has no timer.
 */
import { erase } from '#cleaner';
import { ERASURE_DELAY_MS, ERASURE_RETRY_MS } from './limits.ts';
import type { LogState } from './log-state.ts';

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
