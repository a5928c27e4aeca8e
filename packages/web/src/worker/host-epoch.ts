/**
 * All tabs of a site share one broker, which can run in the web worker of any tab. This module maintains the epoch: a
 * counter that is stored with the broker's data and increases each time a worker starts the broker. It has two uses:
 *
 * - The highest epoch identifies the worker that started the broker most recently.
 * - If a tab has seen a higher epoch than the stored one, the broker's data must have been deleted.
 */
import type { Volume } from '@odradek/ports';

export const EPOCH_FILE = 'host-epoch';

/**
 * Another worker may start the broker soon after the loss. This worker also reports the loss, so that tabs that check
 * later learn of it.
 */
const REPORT_MS = 10 * 60_000;

export interface HostEpoch {
  readonly epoch: number;
  /** Whether an earlier host had data of this name that no longer exists. */
  readonly isLost: boolean;
}

/**
 * Stores and returns the next epoch.
 *
 * @param seen - the highest epoch that clients have seen. It is higher than the stored one if the storage was cleared.
 */
export async function nextEpoch(volume: Volume, seen: number, nowMs: number): Promise<HostEpoch> {
  const bytes = await volume.readSmall(EPOCH_FILE);
  const known = bytes === undefined ? 0 : viewOf(bytes).getFloat64(0);
  // Earlier versions have written the epoch only.
  const lostAtMs = bytes?.byteLength === 16 ? viewOf(bytes).getFloat64(8) : 0;
  const epoch = Math.max(known, seen) + 1;
  const isLostNow = known < seen;
  const next = new Uint8Array(16);
  viewOf(next).setFloat64(0, epoch);
  viewOf(next).setFloat64(8, isLostNow ? nowMs : lostAtMs);
  await volume.replace(EPOCH_FILE, next);
  return { epoch, isLost: isLostNow || Math.abs(nowMs - lostAtMs) < REPORT_MS };
}

const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
