/** Checks that a user writes a row only under a parent that this user sees. */
import type { Ancestry } from '../../app/ancestry.ts';
import type { User } from '../../app/rules.ts';
import type { Refused } from '../log/writes/write.ts';
import type { Services } from '../services.ts';
import { checkVersion } from './gate.ts';
import { parentKeyOf } from './parent-rows.ts';
import { refused } from './validate-form.ts';
import { viewOf } from './views.ts';

export interface ChildWrite {
  readonly room: string;
  readonly topic: string;
  readonly ancestry: Ancestry;
  /** The new row, as the schema returns it. */
  readonly value: unknown;
}

/** A hidden parent and a missing one get the same refusal. Fails with `ServerOutdated`. */
export async function whyNoParent(
  services: Services,
  user: User,
  { room, topic, ancestry, value }: ChildWrite,
): Promise<Refused | undefined> {
  const link = ancestry[0]!.link!;
  const { table, described } = ancestry[1]!;
  const key = parentKeyOf(link, value);
  const { partition } = services.logs.of(topic, room);
  const parent = key === undefined ? undefined : await partition.row(room, key);
  // A refusal is final, so it must not come from a server that is too old to read the parent.
  checkVersion(described, parent);
  const view = viewOf(services, user, room, topic, table);
  if (parent !== undefined && (view === undefined || view(parent))) return undefined;
  return refused(
    'NotAllowed',
    `the field ${JSON.stringify(link.field)} must have the key of a row of ${described.name} that you can see`,
  );
}
