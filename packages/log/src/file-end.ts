/**
 * Reads the last bytes of a small file from a `Volume`, the broker's file storage. Uses the volume's `readEnd` method
 * if it has one, and otherwise reads the whole file and returns its end.
 */
import type { Volume } from '@odradek/ports';

export async function readEnd(
  volume: Volume,
  name: string,
  length: number,
): Promise<Uint8Array | undefined> {
  if (volume.readEnd !== undefined) return volume.readEnd(name, length);
  return (await volume.readSmall(name))?.slice(-length);
}
