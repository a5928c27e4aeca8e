/**
 * Deletes several topics, groups or users, one after another. The user confirms each deletion separately, and each
 * deletion is reported as soon as it is done. So if a deletion fails, the output shows what was already deleted.
 */
import { confirmByName, printMessage } from '../output/messages.ts';
import { writeJson } from '../output/table.ts';
import type { World } from '../host/world.ts';

interface Deletion {
  /** The JSON field for the name of what was deleted. */
  readonly field: string;
  /** Returns the text of the confirmation. Throws an error if the deletion is not allowed. */
  readonly warn: (name: string) => string | Promise<string>;
  readonly remove: (name: string) => Promise<void>;
}

export async function deleteEach(
  world: World,
  names: readonly string[],
  {
    yes = false,
    json,
  }: { readonly yes?: boolean | undefined; readonly json?: boolean | undefined },
  { field, warn, remove }: Deletion,
): Promise<void> {
  for (const name of names) {
    await confirmByName(world, name, await warn(name), yes);
    await remove(name);
    if (json) await writeJson(world, [{ [field]: name, deleted: true }]);
    else await printMessage(world, `deleted ${name}`);
  }
}
