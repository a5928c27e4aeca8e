/**
 * Defines the attributes that a ZooKeeper client can set on a node of the metadata tree: an ACL, and whether the node
 * is deleted automatically (container and TTL nodes). The tree only stores these attributes. They are enforced by the
 * code that serves ZooKeeper clients.
 */
import { joined } from '@odradek/ports/joined';
import { decode, encode, message, Reader } from '@odradek/protocol';
import { array, boolean, int32, int64, string } from '@odradek/protocol/schema';

/** Gives permissions to an identity, such as the scheme "digest" with the id "alice:HASH". */
export interface AclEntry {
  /** A sum of the bits in NodePermission. */
  readonly permissions: number;
  readonly scheme: string;
  readonly id: string;
}

/** `create` and `delete` concern the children of the node. `admin` is the permission to change the ACL. */
export const NodePermission = { read: 1, write: 2, create: 4, delete: 8, admin: 16 } as const;

export interface NodeAttributes {
  /** An empty ACL allows everything. */
  readonly acl: readonly AclEntry[];
  /** Number of changes of the ACL. */
  readonly aclVersion: number;
  /** A container is deleted after its last child. */
  readonly isContainer: boolean;
  /** A node without children is deleted if its value has not changed for this time. 0 means never. */
  readonly ttlMs: number;
}

export const DEFAULT_ATTRIBUTES: NodeAttributes = {
  acl: [],
  aclVersion: 0,
  isContainer: false,
  ttlMs: 0,
};

/** Whether the ACL gives one of the permissions to clients that have not logged in. */
export const allowsAnyone = ({ acl }: NodeAttributes, permissions: number): boolean =>
  acl.length === 0 ||
  acl.some((it) => it.scheme === 'world' && (it.permissions & permissions) !== 0);

const NO_BYTES = new Uint8Array(0);

const stored = /*@__PURE__*/ message(
  { name: 'NodeAttributes', versions: [0, 0], flexible: 0 },
  () => ({
    acl: array({ permissions: int32(), scheme: string(), id: string() }),
    aclVersion: int32(),
    isContainer: boolean(),
    ttlMs: int64(),
  }),
);

const isDefault = ({ acl, aclVersion, isContainer, ttlMs }: NodeAttributes): boolean =>
  acl.length === 0 && aclVersion === 0 && !isContainer && ttlMs === 0;

/** Most nodes have the default attributes, which need no bytes. */
export const encodeAttributes = (attributes: NodeAttributes): Uint8Array =>
  isDefault(attributes) ? NO_BYTES : joined(encode(stored, 0, attributes));

/** Throws MalformedFrame. */
export const decodeAttributes = (bytes: Uint8Array): NodeAttributes =>
  bytes.length === 0 ? DEFAULT_ATTRIBUTES : decode(stored, 0, new Reader(bytes));
