/** Reads the last bytes of a small file, also on a volume that can only read whole files. */
import type { Volume } from '@odradek/ports';

export async function readEnd(
  volume: Volume,
  name: string,
  length: number,
): Promise<Uint8Array | undefined> {
  if (volume.readEnd !== undefined) return volume.readEnd(name, length);
  return (await volume.readSmall(name))?.slice(-length);
}
