/**
 * Detects whether the machine has restarted since the data folder was last used. Log recovery needs this information
 * when valid batches follow a damaged part near the end of a log. There are two cases:
 *
 * - The machine has restarted, for example after a power loss. Then unflushed data may be missing in the middle of the
 *   log. Recovery is allowed to truncate the log at the damaged part.
 * - Only the process was killed. Then the operating system has kept everything that the process had written. So the
 *   damage is corruption, and recovery truncates nothing.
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
