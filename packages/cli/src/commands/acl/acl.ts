/** Implements the commands `odradek acl list`, `odradek acl add` and `odradek acl remove`. */
import { createAcls, deleteAcls, listAcls, type Acl } from '@odradek/client/acls';
import {
  aclsOf,
  removalFilters,
  resourceFilters,
  type AclOptions,
  type ChangeAclOptions,
} from './options.ts';
import { withCluster } from '../../connection/connect.ts';
import { confirmByName, plural, printMessage } from '../../output/messages.ts';
import { writeJson, writeRows } from '../../output/table.ts';
import { EXIT_OK } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export type { AclOptions, ChangeAclOptions } from './options.ts';

const COLUMNS: Readonly<Record<string, (acl: Acl) => string>> = {
  PRINCIPAL: ({ principal }) => principal,
  PERMISSION: ({ permission }) => permission,
  OPERATION: ({ operation }) => operation,
  'RESOURCE-TYPE': ({ resourceType }) => resourceType,
  'RESOURCE-NAME': ({ resourceName }) => resourceName,
  'PATTERN-TYPE': ({ patternType }) => patternType,
  HOST: ({ host }) => host,
};

export const list = (
  world: World,
  { json, principal: principals = [], ...options }: AclOptions,
): Promise<number> => {
  const filters = resourceFilters(options);
  return withCluster(world, options, async (cluster) => {
    const found = await Promise.all(
      (filters.length === 0 ? [{}] : filters).map((it) => listAcls(cluster, it)),
    );
    const unique = new Map(found.flat().map((it) => [JSON.stringify(it), it]));
    const rows = [...unique.values()].filter(
      (it) => principals.length === 0 || principals.includes(it.principal),
    );
    await writeRows(world, rows.toSorted(byResource), { json, none: 'no ACLs', columns: COLUMNS });
    return EXIT_OK;
  });
};

const byResource = (a: Acl, b: Acl): number => {
  const keyOf = (it: Acl): string =>
    [it.resourceType, it.resourceName, it.principal, it.operation].join(' ');
  return keyOf(a) < keyOf(b) ? -1 : 1;
};

export const add = (world: World, { json, ...options }: ChangeAclOptions): Promise<number> => {
  const acls = aclsOf(options);
  return withCluster(world, options, async (cluster) => {
    await createAcls(cluster, acls);
    if (json) await writeJson(world, acls);
    else await printMessage(world, `created ${plural(acls.length, 'ACL')}`);
    return EXIT_OK;
  });
};

export const remove = (
  world: World,
  { json, yes = false, ...options }: ChangeAclOptions,
): Promise<number> => {
  const filters = removalFilters(options);
  return withCluster(world, options, async (cluster) => {
    const names = [...new Set(filters.map((it) => it.resourceName ?? ''))].join(' ');
    await confirmByName(world, names, `this deletes ACLs of ${names}`, yes);
    const deleted = await deleteAcls(cluster, filters);
    if (json) await writeJson(world, deleted);
    else await printMessage(world, `deleted ${plural(deleted.length, 'ACL')}`);
    return EXIT_OK;
  });
};
