/**
 * Keeps the identities of the client that sends a request, and decides what this client may do. A client can have
 * several identities, for example its IP address, its TLS certificate and its logins.
 */
import { utf8Decode } from '@odradek/protocol';
import { NodePermission, type TreeNode } from '@odradek/quorum';
import type { ClusterUser, ZooKeeperOptions } from '../options.ts';
import { allows, ID_LENGTH_MAX, SUPER_SCHEME, type Identity } from './acls.ts';

export interface Caller extends ClusterUser {
  readonly identities: readonly Identity[];
}

const IDENTITIES_MAX = 64;

/** `subject` is the name in the client's verified TLS certificate. */
export const newCaller = ({ user, host }: ClusterUser, subject: string | undefined): Caller => ({
  user,
  host,
  identities: [
    { scheme: 'ip', id: host },
    ...(subject === undefined ? [] : [{ scheme: 'x509', id: subject }]),
  ],
});

/**
 * Returns the caller after a login, or undefined if the login is refused. As in ZooKeeper, a digest login accepts every
 * password. A wrong password gives an identity that no ACL names.
 */
export function logIn(
  caller: Caller,
  scheme: string,
  credentials: Uint8Array,
  { digest, settings }: Pick<ZooKeeperOptions, 'digest' | 'settings'>,
): Caller | undefined {
  if (scheme !== 'digest')
    return caller.identities.some((it) => it.scheme === scheme) ? caller : undefined;
  if (credentials.length > ID_LENGTH_MAX / 2) return undefined;
  const id = `${utf8Decode(credentials).split(':')[0]}:${digest(credentials)}`;
  if (caller.identities.some((it) => it.id === id)) return caller;
  if (caller.identities.length >= IDENTITIES_MAX) return undefined;
  const asSuper = id === settings.superDigest ? [{ scheme: SUPER_SCHEME, id: '' }] : [];
  return { ...caller, identities: [...caller.identities, ...asSuper, { scheme, id }] };
}

/** Checks the ACL of the node and the ACLs of the cluster. */
export const mayRead = (
  caller: Caller,
  path: string,
  node: TreeNode,
  { mayAccess }: Pick<ZooKeeperOptions, 'mayAccess'>,
): boolean =>
  allows(node.attributes.acl, caller.identities, NodePermission.read) &&
  mayAccess(caller, 'read', path);
