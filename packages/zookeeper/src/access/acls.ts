/** Validates the ACLs that ZooKeeper clients set on znodes, and decides what an ACL allows. */
import type { AclEntry } from '@odradek/quorum';
import { ACL_ENTRIES_MAX, ACL_ENTRY_BYTES } from '../limits.ts';
import { isIpId, rangeMatcher } from './ip-ranges.ts';

/** An identity of a client, for example the scheme "digest" with the id "alice:HASH". */
export interface Identity {
  readonly scheme: string;
  readonly id: string;
}

export const ALL_PERMISSIONS = 31;
export const OPEN_ACL: readonly AclEntry[] = [
  { permissions: ALL_PERMISSIONS, scheme: 'world', id: 'anyone' },
];
const NO_ENTRIES: readonly AclEntry[] = [];
/** A connection with an identity of this scheme may do everything. */
export const SUPER_SCHEME = 'super';
export const ID_LENGTH_MAX = 4096;

/** The schemes that name a user. An entry with the scheme "auth" stands for the client's identities of these schemes. */
const USER_SCHEMES: ReadonlySet<string> = new Set(['digest', 'x509']);

/** Whether the ACL gives at least one of the permissions to one of the identities. */
export function allows(
  acl: readonly AclEntry[],
  identities: readonly Identity[],
  permissions: number,
): boolean {
  if (acl.length === 0 || identities.some((it) => it.scheme === SUPER_SCHEME)) return true;
  return (grantedBy(acl, identities) & permissions) !== 0;
}

/** The latest result for each expensive ACL. One request may check the same ACL thousands of times. */
const latestResults = new WeakMap<
  readonly AclEntry[],
  { readonly identities: WeakRef<readonly Identity[]>; readonly granted: number }
>();
const CHEAP_ENTRIES_MAX = 4;

function grantedBy(acl: readonly AclEntry[], identities: readonly Identity[]): number {
  const isCheap = acl.length <= CHEAP_ENTRIES_MAX && acl.every((it) => it.scheme !== 'ip');
  const latest = isCheap ? undefined : latestResults.get(acl);
  if (latest !== undefined && areSame(latest.identities.deref() ?? [], identities))
    return latest.granted;
  let isInRange: ((id: string) => boolean) | undefined;
  let granted = 0;
  for (const { permissions, scheme, id } of acl) {
    const matches =
      scheme === 'ip'
        ? (isInRange ??= rangeMatcher(identities.find((it) => it.scheme === 'ip')?.id ?? ''))(id)
        : scheme === 'world' || identities.some((it) => it.id === id && it.scheme === scheme);
    if (matches) granted |= permissions;
  }
  if (!isCheap) latestResults.set(acl, { identities: new WeakRef(identities), granted });
  return granted;
}

/** The leader gets a new copy of the identities with each call of another server. */
const areSame = (a: readonly Identity[], b: readonly Identity[]): boolean =>
  a === b ||
  (a.length > 0 &&
    a.length === b.length &&
    a.every((it, at) => it.id === b[at]!.id && it.scheme === b[at]!.scheme));

export const aclBytes = (acl: readonly AclEntry[]): number =>
  acl.reduce((sum, { scheme, id }) => sum + ACL_ENTRY_BYTES + scheme.length + id.length, 0);

/** Returns the ACL as the tree stores it, or undefined if it is invalid or too long. The tree stores the open ACL as an empty list. */
export function toStoredAcl(
  requested: readonly AclEntry[],
  identities: readonly Identity[],
): readonly AclEntry[] | undefined {
  if (isOpenAcl(requested)) return NO_ENTRIES;
  const users = identities.filter((it) => USER_SCHEMES.has(it.scheme));
  const entries = new Map<string, AclEntry>();
  let count = 0;
  for (const entry of requested) {
    const isAuth = entry.scheme === 'auth';
    if (isAuth ? users.length === 0 : !isValid(entry)) return undefined;
    const { permissions } = entry;
    const named = isAuth ? users : [entry];
    count += named.length;
    if (count > ACL_ENTRIES_MAX) return undefined;
    for (const { scheme, id } of named)
      entries.set(`${permissions} ${scheme} ${id}`, { permissions, scheme, id });
  }
  return entries.size === 0 ? undefined : [...entries.values()];
}

export const isOpenAcl = (acl: readonly AclEntry[]): boolean => acl.length === 1 && isOpen(acl[0]!);

const isOpen = ({ permissions, scheme, id }: AclEntry): boolean =>
  permissions === ALL_PERMISSIONS && scheme === 'world' && id === 'anyone';

function isValid({ scheme, id }: AclEntry): boolean {
  if (id.length > ID_LENGTH_MAX) return false;
  switch (scheme) {
    case 'world':
      return id === 'anyone';
    case 'digest':
      return /^[^:]*:[^:]+$/.test(id);
    case 'ip':
      return isIpId(id);
    // No client can log in with SASL here. But an import must keep such entries, or it would change who has access.
    case 'sasl':
    case 'x509':
      return id !== '';
    default:
      return false;
  }
}

/** Hides the password hashes from a client that may not change the ACL. */
export const withoutHashes = (acl: readonly AclEntry[]): readonly AclEntry[] =>
  acl.map((it) => (it.scheme === 'digest' ? { ...it, id: it.id.replace(/:.*/, ':x') } : it));
