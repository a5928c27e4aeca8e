/**
 * Writes the file `.kafka_cleanshutdown` after a clean stop. When the broker starts again, it removes this file before
 * it writes to any other. If the file is missing at startup, the last stop was not clean.
 */
import type { Volume } from '@odradek/ports';
import { utf8Decode, utf8Encode } from '@odradek/protocol';

const FILE = '.kafka_cleanshutdown';

/** Removes the file. Returns the broker epoch of the last run if that run stopped cleanly, else undefined. */
export const takeCleanShutdown = async (volume: Volume): Promise<number | undefined> => {
  const bytes = await volume.readSmall(FILE);
  if (bytes === undefined) return undefined;
  // The file is emptied before it is removed, because a crash can undo the removal. An empty file does not count as a
  // clean stop.
  await volume.replace(FILE, new Uint8Array(0));
  await volume.remove(FILE);
  return epochIn(utf8Decode(bytes));
};

export const markCleanShutdown = (volume: Volume, brokerEpoch: number): Promise<void> =>
  volume.replace(FILE, utf8Encode(JSON.stringify({ version: 0, brokerEpoch })));

const epochIn = (text: string): number | undefined => {
  try {
    const { version, brokerEpoch } = JSON.parse(text) as Record<string, unknown>;
    return version === 0 && typeof brokerEpoch === 'number' ? brokerEpoch : undefined;
  } catch {
    return undefined;
  }
};
