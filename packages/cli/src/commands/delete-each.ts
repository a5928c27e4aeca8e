/**
 * Deletes several topics, groups or users, one after another. The user confirms each deletion separately, and each
 * deletion is reported as soon as it is done. So if a deletion fails, the output shows what was already deleted.
 */
import type { Cluster } from '@odradek/client';
import { withCluster } from '../connection/connect.ts';
import { EXIT_OK } from '../host/world.ts';
import type { World } from '../host/world.ts';
import { confirmByName, printMessage } from '../output/messages.ts';
import { writeJson } from '../output/table.ts';
import type { DeleteOptions } from './shared-options.ts';

interface Deletion {
  /** The JSON field for the name of what was deleted. */
  readonly field: string;
  /** Returns the text of the confirmation. Throws an error if the deletion is not allowed. */
  readonly warn: (name: string, cluster: Cluster) => string | Promise<string>;
  readonly remove: (name: string, cluster: Cluster) => Promise<void>;
}

export const deleteEach = (
  world: World,
  names: readonly string[],
  { yes = false, json, ...connect }: DeleteOptions,
  { field, warn, remove }: Deletion,
): Promise<number> =>
  withCluster(world, connect, async (cluster) => {
    for (const name of names) {
      await confirmByName(world, name, await warn(name, cluster), yes);
      await remove(name, cluster);
      if (json) await writeJson(world, [{ [field]: name, deleted: true }]);
      else await printMessage(world, `deleted ${name}`);
    }
    return EXIT_OK;
  });
