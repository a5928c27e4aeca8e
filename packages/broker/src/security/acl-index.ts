/**
 * Finds the ACLs that apply to a resource, without a search through all ACLs. ACLs for an exact name are found with one
 * look-up. ACLs for prefixes need several look-ups: one for each distinct length among the stored prefixes.
 */
import { PatternType, WILDCARD, type Acl, type ResourceType } from './acl.ts';

type AclPattern = Pick<Acl, 'resourceType' | 'resourceName' | 'patternType'>;

interface OfType {
  readonly literal: Map<string, Acl[]>;
  readonly prefixed: Map<string, Acl[]>;
  /** How many prefixes of each length there are. */
  readonly lengths: Map<number, number>;
}

export class AclIndex {
  readonly #byType = new Map<ResourceType, OfType>();
  #size = 0;

  constructor(acls: Iterable<Acl> = []) {
    for (const acl of acls) this.add(acl);
  }

  get size(): number {
    return this.#size;
  }

  add(acl: Acl): void {
    const of = this.#of(acl.resourceType);
    const isPrefix = acl.patternType === PatternType.PREFIXED;
    const map = isPrefix ? of.prefixed : of.literal;
    const known = map.get(acl.resourceName);
    this.#size += 1;
    if (known !== undefined) {
      known.push(acl);
      return;
    }
    map.set(acl.resourceName, [acl]);
    if (isPrefix) {
      const { length } = acl.resourceName;
      of.lengths.set(length, (of.lengths.get(length) ?? 0) + 1);
    }
  }

  /** `acl` is the object that was added. */
  remove(acl: Acl): void {
    const of = this.#of(acl.resourceType);
    const isPrefix = acl.patternType === PatternType.PREFIXED;
    const map = isPrefix ? of.prefixed : of.literal;
    const known = map.get(acl.resourceName) ?? [];
    const at = known.indexOf(acl);
    if (at < 0) return;
    this.#size -= 1;
    known.splice(at, 1);
    if (known.length > 0) return;
    map.delete(acl.resourceName);
    if (!isPrefix) return;
    const { length } = acl.resourceName;
    const left = (of.lengths.get(length) ?? 1) - 1;
    if (left === 0) of.lengths.delete(length);
    else of.lengths.set(length, left);
  }

  /** ACLs for exactly this name, for a prefix of it, and for all names. */
  *matching(type: ResourceType, name: string): Iterable<Acl> {
    const of = this.#byType.get(type);
    if (of === undefined) return;
    yield* of.literal.get(name) ?? [];
    if (name !== WILDCARD) yield* of.literal.get(WILDCARD) ?? [];
    for (const length of of.lengths.keys())
      if (length <= name.length) yield* of.prefixed.get(name.slice(0, length)) ?? [];
  }

  /** ACLs with this resource pattern. */
  exactly({ resourceType, resourceName, patternType }: AclPattern): readonly Acl[] {
    const of = this.#byType.get(resourceType);
    const map = patternType === PatternType.PREFIXED ? of?.prefixed : of?.literal;
    return map?.get(resourceName) ?? [];
  }

  /** All ACLs for resources of this type. */
  *ofType(type: ResourceType): Iterable<Acl> {
    const of = this.#byType.get(type);
    if (of === undefined) return;
    for (const acls of of.literal.values()) yield* acls;
    for (const acls of of.prefixed.values()) yield* acls;
  }

  #of(type: ResourceType): OfType {
    let of = this.#byType.get(type);
    if (of === undefined) {
      of = { literal: new Map(), prefixed: new Map(), lengths: new Map() };
      this.#byType.set(type, of);
    }
    return of;
  }
}
