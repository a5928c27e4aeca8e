/**
 * Odradek stores znodes in the same tree as the cluster's metadata. This file converts a write request from a ZooKeeper
 * client into an operation on that tree.
 */
import type { TreeOp } from '@odradek/quorum';
import { toStoredAcl } from '../access/acls.ts';
import type { Caller } from '../access/caller.ts';
import { CONFIG_PATH, QUOTA_PATH, SYSTEM_PATH, toTree, toTreePrefix } from '../paths.ts';
import { ANY_VERSION, Code } from '../wire/codes.ts';
import type { Write } from '../wire/write-requests.ts';

/** ZooKeeper's CreateMode, by its number. */
const MODES: readonly {
  readonly ephemeral?: true;
  readonly sequential?: true;
  readonly isContainer?: true;
  readonly hasTtl?: true;
}[] = [
  {},
  { ephemeral: true },
  { sequential: true },
  { ephemeral: true, sequential: true },
  { isContainer: true },
  { hasTtl: true },
  { hasTtl: true, sequential: true },
];

/** ZooKeeper's limit, about 34 years. */
const TTL_MS_MAX = 2 ** 40 - 1;
const PERMANENT_PATHS: ReadonlySet<string> = new Set(['/', SYSTEM_PATH, CONFIG_PATH, QUOTA_PATH]);

/** The tree's versions continue to grow where ZooKeeper's become negative. */
const expected = (version: number): { readonly expectedVersion?: number } =>
  version === ANY_VERSION ? {} : { expectedVersion: version >>> 0 };

/** Returns an error code if the request is invalid, whatever the tree contains. */
export function toTreeOp(write: Write, caller: Caller): TreeOp | Code {
  const path = toTree(write.path);
  if (path === '') return Code.badArguments;
  switch (write.op) {
    case 'create':
      return toCreate(write, caller);
    case 'set':
      return { op: 'set', path, value: write.value, ...expected(write.version) };
    case 'check':
      return { op: 'check', path, ...expected(write.version) };
    case 'delete':
      if (PERMANENT_PATHS.has(write.path)) return Code.badArguments;
      return { op: 'delete', path, ...expected(write.version) };
    case 'setAcl': {
      const acl = toStoredAcl(write.acl, caller.identities);
      if (acl === undefined) return Code.invalidAcl;
      const version = write.version === ANY_VERSION ? {} : { expectedAclVersion: write.version };
      return { op: 'setAcl', path, acl, ...version };
    }
  }
}

function toCreate(write: Write & { readonly op: 'create' }, caller: Caller): TreeOp | Code {
  const mode = MODES[write.mode];
  if (mode === undefined) return Code.badArguments;
  const { ephemeral = false, sequential = false, isContainer = false, hasTtl = false } = mode;
  const { value, imported, ttlMs = 0 } = write;
  if (hasTtl ? ttlMs <= 0 || ttlMs > TTL_MS_MAX : ttlMs > 0) return Code.badArguments;
  const acl = toStoredAcl(write.acl, caller.identities);
  if (acl === undefined) return Code.invalidAcl;
  const { aclVersion = 0, ...stat } = imported ?? {};
  const isPlain = acl.length === 0 && aclVersion === 0 && !isContainer && !hasTtl;
  return {
    op: 'create',
    path: sequential ? toTreePrefix(write.path) : toTree(write.path),
    value,
    ephemeral,
    sequential,
    ...(!isPlain && { attributes: { acl, aclVersion, isContainer, ttlMs: hasTtl ? ttlMs : 0 } }),
    ...('version' in stat && { imported: stat }),
  };
}
