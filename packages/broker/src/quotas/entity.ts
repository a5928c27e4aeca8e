/**
 * Defines the entity to which a quota applies: a user, a client id, a user with a client id, or an IP address. A quota
 * can also be a default for all users, client ids or addresses that have no quota of their own. For such a default
 * quota, the entity contains null in place of the user name, the client id or the address.
 */
import { encodeName } from '../metadata/paths.ts';

export const ENTITY_TYPES = ['user', 'client-id', 'ip'] as const;
export type EntityType = (typeof ENTITY_TYPES)[number];
export type QuotaEntity = Partial<Readonly<Record<EntityType, string | null>>>;

export const isEntityType = (type: string): type is EntityType =>
  (ENTITY_TYPES as readonly string[]).includes(type);

/** The name of the entity's node in the tree, such as "user=alice,client-id". Equal entities have equal names. */
export const entityName = (entity: QuotaEntity): string =>
  ENTITY_TYPES.filter((it) => entity[it] !== undefined)
    .map((type) => {
      const name = entity[type]!;
      return name === null ? type : `${type}=${encodeName(name)}`;
    })
    .join(',');

export const parseEntityName = (name: string): QuotaEntity =>
  Object.fromEntries(
    name.split(',').map((part) => {
      const [type = '', value] = part.split('=');
      return [type, value === undefined ? null : decodeURIComponent(value)];
    }),
  );
