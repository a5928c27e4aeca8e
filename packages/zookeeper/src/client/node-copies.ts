/**
 * Copies znodes from a ZooKeeper server to Odradek. Each copy keeps the versions, timestamps and ACL of the original.
 */
import type { AclEntry } from '@odradek/quorum';
import { ANY_VERSION, Code, OpCode } from '../wire/codes.ts';
import { readList, readString, type JuteWriter } from '../wire/jute.ts';
import { readAcl, readStat, writeAcl, type Stat } from '../wire/records.ts';
import { ZooKeeperClientError, type ZooKeeperClient } from './zookeeper-client.ts';

export interface NodeCopy {
  readonly path: string;
  readonly value: Uint8Array | null;
  readonly acl: readonly AclEntry[];
  readonly children: readonly string[];
  readonly stat: Stat;
}

/** The CreateMode of all imported nodes. ZooKeeper does not tell which nodes are containers or have a time to live. */
const PERSISTENT = 0;

type Side = 'source' | 'target';

const SUPER_USER = {
  source: "Log in as ZooKeeper's super user with --digest",
  target: 'Set zookeeper.super.digest on the brokers, and log in as this user with --digest',
} as const;

function failure(side: Side, path: string, code: number): ZooKeeperClientError {
  const reasons: Readonly<Record<number, string>> = {
    [Code.noAuth]: `an ACL does not allow the access. ${SUPER_USER[side]}`,
    [Code.quotaExceeded]: "a limit or quota is exceeded. The log of the quorum's leader names it",
    [Code.invalidAcl]: 'its ACL has a scheme that Odradek does not know',
    [Code.badArguments]: 'the path is too long or too deep',
    [Code.unimplemented]: 'the server is not an Odradek broker',
  };
  return new ZooKeeperClientError(
    `${path} at the ${side}: ${reasons[code] ?? `ZooKeeper's error ${code}`}`,
  );
}

const unwatched = (path: string) => (writer: JuteWriter) => {
  writer.string(path);
  writer.boolean(false);
};

/** Undefined if the node does not exist. */
export async function statOf(
  client: ZooKeeperClient,
  side: Side,
  path: string,
): Promise<Stat | undefined> {
  const { code, body } = await client.request(OpCode.exists, unwatched(path));
  if (code !== Code.ok && code !== Code.noNode) throw failure(side, path, code);
  return code === Code.ok ? readStat(body) : undefined;
}

/** Undefined if the node does not exist. */
export async function readNode(
  source: ZooKeeperClient,
  path: string,
): Promise<NodeCopy | undefined> {
  const replies = await Promise.all([
    source.request(OpCode.getData, unwatched(path)),
    source.request(OpCode.getAcl, (writer) => writer.string(path)),
    source.request(OpCode.getChildren, unwatched(path)),
  ]);
  const failed = replies.find(({ code }) => code !== Code.ok);
  if (failed?.code === Code.noNode) return undefined;
  if (failed !== undefined) throw failure('source', path, failed.code);
  const [data, acls, children] = replies;
  const acl = readAcl(acls.body);
  // ZooKeeper hides the password hashes from users who may not change the ACL. A copy would lock its users out.
  if (acl.some(({ scheme, id }) => scheme === 'digest' && id.endsWith(':x')))
    throw failure('source', path, Code.noAuth);
  const value = data.body.nullableBytes();
  return {
    path,
    value,
    acl,
    children: readList(children.body, readString),
    stat: readStat(data.body),
  };
}

/** Returns false if the node exists already. */
export async function writeNode(
  target: ZooKeeperClient,
  { path, value, acl, stat }: NodeCopy,
): Promise<boolean> {
  const { code } = await target.request(OpCode.importNode, (writer) => {
    writer.string(path);
    writer.buffer(value);
    writeAcl(writer, acl);
    writer.int(PERSISTENT);
    writer.long(stat.ctime);
    writer.long(stat.mtime);
    for (const it of [stat.version, stat.cversion, stat.aversion]) writer.int(it);
  });
  if (code !== Code.ok && code !== Code.nodeExists) throw failure('target', path, code);
  return code === Code.ok;
}

/** The root exists already. It gets the value and the ACL of the source's root, unless these were never changed. */
export async function writeRoot(
  target: ZooKeeperClient,
  { path, value, acl, stat }: NodeCopy,
): Promise<void> {
  const change = async (
    opCode: number,
    writeContent: (writer: JuteWriter) => void,
  ): Promise<void> => {
    const { code } = await target.request(opCode, (writer) => {
      writer.string(path);
      writeContent(writer);
      writer.int(ANY_VERSION);
    });
    if (code !== Code.ok) throw failure('target', path, code);
  };
  if (stat.version !== 0) await change(OpCode.setData, (writer) => writer.buffer(value));
  if (stat.aversion !== 0) await change(OpCode.setAcl, (writer) => writeAcl(writer, acl));
}
