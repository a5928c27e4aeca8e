/**
 * Parses the entities and filters in DescribeClientQuotas and AlterClientQuotas requests. An entity is, for example, a
 * user or a client id.
 */
import { ErrorCode } from '@odradek/protocol';
import { decided, refuse, type Decision } from '../../../controller/outcome.ts';
import { isEntityType, type EntityType, type QuotaEntity } from '../../../quotas/entity.ts';
import { canonicalHost } from '../../../security/host.ts';

interface EntityPart {
  readonly entityType: string;
  readonly entityName: string | null;
}

const IPV4 = /^(25[0-5]|2[0-4]\d|1?\d?\d)(\.(25[0-5]|2[0-4]\d|1?\d?\d)){3}$/;
/** Eight groups without an abbreviation, as `canonicalHost` returns them. */
const IPV6 = /^[\da-f]{1,4}(:[\da-f]{1,4}){7}$/;

export const parseQuotaEntity = (parts: readonly EntityPart[]): Decision<QuotaEntity> => {
  const invalid = (message: string) => refuse(ErrorCode.INVALID_REQUEST, message);
  if (parts.length === 0) return invalid('the entity is empty');
  const entity: Partial<Record<EntityType, string | null>> = {};
  for (const { entityType, entityName } of parts) {
    if (!isEntityType(entityType))
      return invalid(`"${entityType}" is no entity type: use user, client-id or ip`);
    if (entity[entityType] !== undefined)
      return invalid(`the entity has the type ${entityType} more than once`);
    if (entityName === '') return invalid(`the name of the ${entityType} is empty`);
    entity[entityType] =
      entityType === 'ip' && entityName !== null ? canonicalHost(entityName) : entityName;
  }
  const { ip } = entity;
  if (ip !== undefined && parts.length > 1)
    return invalid('the type ip cannot be combined with others');
  if (typeof ip === 'string' && !IPV4.test(ip) && !IPV6.test(ip))
    return invalid(`"${ip}" is not an IP address`);
  return decided(entity);
};

interface FilterPart {
  readonly entityType: string;
  readonly matchType: number;
  readonly match: string | null;
}

const [EXACT, DEFAULT, SPECIFIED] = [0, 1, 2];

/** With `strict`, the filter selects only entities that have exactly the types of the filter. */
export const parseQuotaFilter = (
  parts: readonly FilterPart[],
  strict: boolean,
): Decision<(entity: QuotaEntity) => boolean> => {
  const invalid = (message: string) => refuse(ErrorCode.INVALID_REQUEST, message);
  const types = parts.map((it) => it.entityType);
  for (const { entityType, matchType, match } of parts) {
    if (!isEntityType(entityType))
      return entityType === ''
        ? invalid('an entity type is empty')
        : refuse(ErrorCode.UNSUPPORTED_VERSION, `"${entityType}" is no entity type`);
    if (matchType !== EXACT && matchType !== DEFAULT && matchType !== SPECIFIED)
      return invalid(`${matchType} is no match type`);
    if ((matchType === EXACT) !== (match !== null))
      return invalid('only the match type 0 (exact) has a name, and needs one');
  }
  if (new Set(types).size < types.length) return invalid('the filter has a type more than once');
  if (types.includes('ip') && types.length > 1)
    return invalid('the type ip cannot be combined with others');
  return decided(
    (entity) =>
      (!strict || Object.keys(entity).length === parts.length) &&
      parts.every(({ entityType, matchType, match }) => {
        const name = entity[entityType as EntityType];
        if (matchType === SPECIFIED) return name !== undefined;
        return name === (entityType === 'ip' && match !== null ? canonicalHost(match) : match);
      }),
  );
};
