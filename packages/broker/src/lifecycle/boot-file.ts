/**
 * Detects whether the machine has restarted since the data folder was last used. Log recovery needs to know this when
 * it finds damage near the end of a log, followed by valid batches:
 *
 * - If the machine has restarted, for example after a power loss, the damage may be unflushed data that never reached
 *   the disk. Recovery may truncate the log there.
 * - If only the broker's process was killed, the operating system has kept everything that the broker wrote. The damage
 *   must then be corruption, and recovery truncates nothing.
 */
import type { Volume } from '@odradek/ports';
import { utf8Decode, utf8Encode } from '@odradek/protocol';

const FILE = 'boot-id';

/**
 * `bootId` changes whenever the machine restarts. Returns undefined if the host cannot supply a boot id, or if the data
 * folder contains none.
 */
export const machineHasRestarted = async (
  volume: Volume,
  bootId: string | undefined,
): Promise<boolean | undefined> => {
  const known = await rememberedBoot(volume);
  return bootId === undefined || known === undefined ? undefined : known !== bootId;
};

/**
 * Call this only after all logs are recovered. Otherwise the start after an interrupted recovery would not detect that
 * the machine has restarted.
 */
export const rememberBoot = async (volume: Volume, bootId: string | undefined): Promise<void> => {
  if (bootId === undefined || (await rememberedBoot(volume)) === bootId) return;
  await volume.replace(FILE, utf8Encode(`${bootId}\n`));
};

const rememberedBoot = async (volume: Volume): Promise<string | undefined> => {
  const bytes = await volume.readSmall(FILE);
  return bytes === undefined ? undefined : utf8Decode(bytes).trim();
};
