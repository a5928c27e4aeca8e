/** Implements the command `odradek user`, with the subcommands `list`, `add`, `password` and `remove`. */
import type { Cluster } from '@odradek/client';
import { listUsers, removeUser, setPassword } from '@odradek/client/users';
import type { PasswordOptions, ScramMechanismName } from '@odradek/client/users';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { deleteEach } from '../delete-each.ts';
import type { DeleteOptions } from '../shared-options.ts';
import { printMessage } from '../../output/messages.ts';
import { readNewPassword } from '../../connection/password.ts';
import { writeJson, writeRows } from '../../output/table.ts';
import { EXIT_OK, UsageError } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface UserOptions extends ClientOptions {
  readonly mechanism?: ScramMechanismName;
  readonly iterations?: number;
}

export const list = (world: World, { json, ...connect }: ClientOptions): Promise<number> =>
  withCluster(world, connect, async (cluster) => {
    await writeRows(world, await listUsers(cluster), {
      json,
      none: 'no users; odradek user add NAME creates one',
      columns: {
        USER: ({ name }) => name,
        MECHANISMS: ({ mechanisms }) => mechanisms.map((it) => it.mechanism).join(','),
        ITERATIONS: ({ mechanisms }) =>
          [...new Set(mechanisms.map((it) => it.iterations))].join(','),
      },
    });
    return EXIT_OK;
  });

export const add = (world: World, name: string, options: UserOptions): Promise<number> =>
  withCluster(world, options, async (cluster) => {
    if (await exists(cluster, name))
      throw new UsageError(
        `user ${name} exists already: odradek user password ${name} changes the password`,
      );
    return save(world, cluster, name, options, 'created');
  });

export const password = (world: World, name: string, options: UserOptions): Promise<number> =>
  withCluster(world, options, async (cluster) => {
    if (!(await exists(cluster, name)))
      throw new UsageError(`user ${name} does not exist: odradek user add ${name} creates it`);
    return save(world, cluster, name, options, 'changed');
  });

export const remove = (
  world: World,
  names: readonly string[],
  options: DeleteOptions,
): Promise<number> =>
  deleteEach(world, names, options, {
    field: 'user',
    warn: (name) => `this deletes user ${name}, who can then not log in any more`,
    remove: (name, cluster) => removeUser(cluster, name),
  });

const exists = async (cluster: Cluster, user: string): Promise<boolean> =>
  (await listUsers(cluster)).some(({ name }) => name === user);

async function save(
  world: World,
  cluster: Cluster,
  user: string,
  { mechanism, iterations, json }: UserOptions,
  done: 'created' | 'changed',
): Promise<number> {
  const options: PasswordOptions = {
    ...(mechanism !== undefined && { mechanisms: [mechanism] }),
    ...(iterations !== undefined && { iterations }),
  };
  await setPassword(cluster, user, await readNewPassword(world, user), options);
  if (json) await writeJson(world, [{ user, [done]: true }]);
  else if (done === 'created') await printMessage(world, `created user ${user}`);
  else await printMessage(world, `changed the password of user ${user}`);
  return EXIT_OK;
}
