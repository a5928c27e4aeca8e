/**
 * Validates the requested changes to users' SCRAM credentials (KIP-554), and converts the valid ones into operations on
 * the cluster's metadata.
 */
import { ErrorCode } from '@odradek/protocol';
import { bytesToBase64 } from '@odradek/protocol/sasl';
import type { ReadonlyTree, TreeOp } from '@odradek/quorum';
import type { MetadataImage } from '../../metadata/image.ts';
import { encodeNode } from '../../metadata/nodes.ts';
import {
  SCRAM_PATH,
  SECURITY_PATH,
  encodeName,
  scramMechanismPath,
  scramUserPath,
} from '../../metadata/paths.ts';
import {
  ITERATIONS_MAX,
  ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  toNode,
  type ScramCredential,
} from '../../security/scram-credential.ts';
import type { BrokerServices } from '../../services.ts';
import { decided, refuse, type Decision } from '../../controller/outcome.ts';

export interface ScramChange {
  readonly user: string;
  /** Kafka's number of the mechanism. */
  readonly mechanism: number;
  /** Null deletes the credential. */
  readonly credential: ScramCredential | null;
}

export interface ScramResult {
  readonly user: string;
  readonly decision: Decision<null>;
}

/** Names and credentials are in the memory of every broker. */
const USERS_MAX = 100_000;
const ENCODED_NAME_LENGTH_MAX = 768;
const SALT_BYTES_MAX = 255;

export const decideScramChanges = (
  changes: readonly ScramChange[],
  { scramUsers }: Pick<MetadataImage, 'scramUsers'>,
  tree: Pick<ReadonlyTree, 'has'>,
  newDecoyKey: () => Uint8Array,
): { readonly ops: readonly TreeOp[]; readonly results: readonly ScramResult[] } => {
  const byUser = new Map<string, ScramChange[]>();
  for (const change of changes) {
    const known = byUser.get(change.user);
    if (known === undefined) byUser.set(change.user, [change]);
    else known.push(change);
  }
  const ops: TreeOp[] = [];
  const folders = new Map<string, TreeOp>();
  const createFolder = (path: string, value: object): void => {
    if (!tree.has(path)) folders.set(path, { op: 'create', path, value: encodeNode(value) });
  };
  const results = [...byUser].map(([user, [change, ...more]]): ScramResult => {
    // If the request contains more than one change for a user, all changes for that user are refused.
    const problem =
      more.length > 0
        ? refuse(ErrorCode.DUPLICATE_RESOURCE, 'the request changes the user more than once')
        : problemOf(change!, scramUsers);
    if (problem !== undefined) return { user, decision: problem };
    const { name } = mechanismOf(change!.mechanism)!;
    const path = scramUserPath(name, user);
    if (change!.credential === null) ops.push({ op: 'delete', path });
    else {
      createFolder(SECURITY_PATH, {});
      createFolder(SCRAM_PATH, { decoyKey: bytesToBase64(newDecoyKey()) });
      createFolder(scramMechanismPath(name), {});
      const value = encodeNode(toNode(change!.credential));
      ops.push({ op: tree.has(path) ? 'set' : 'create', path, value });
    }
    return { user, decision: decided(null) };
  });
  return { ops: [...folders.values(), ...ops], results };
};

const mechanismOf = (type: number) => SCRAM_MECHANISMS.find((it) => it.type === type);

const problemOf = (
  { user, mechanism, credential }: ScramChange,
  scramUsers: MetadataImage['scramUsers'],
): Decision<never> | undefined => {
  const unacceptable = (reason: string) => refuse(ErrorCode.UNACCEPTABLE_CREDENTIAL, reason);
  const known = mechanismOf(mechanism);
  if (user === '') return unacceptable('the user name is empty');
  if (known === undefined)
    return refuse(ErrorCode.UNSUPPORTED_SASL_MECHANISM, `${mechanism} is no SCRAM mechanism`);
  const exists = scramUsers.get(known.name, user) !== undefined;
  if (credential === null)
    return exists
      ? undefined
      : refuse(ErrorCode.RESOURCE_NOT_FOUND, `the user has no credential for ${known.name}`);
  const { iterations, salt, storedKey } = credential;
  if (storedKey.length === 0) return unacceptable('the password is empty');
  if (encodeName(user).length > ENCODED_NAME_LENGTH_MAX)
    return unacceptable('the name is too long');
  if (iterations < ITERATIONS_MIN || iterations > ITERATIONS_MAX)
    return unacceptable(`the iterations must be between ${ITERATIONS_MIN} and ${ITERATIONS_MAX}`);
  if (salt.length === 0 || salt.length > SALT_BYTES_MAX)
    return unacceptable(`the salt must have between 1 and ${SALT_BYTES_MAX} bytes`);
  return !exists && scramUsers.size >= USERS_MAX
    ? refuse(ErrorCode.POLICY_VIOLATION, `the cluster cannot have more than ${USERS_MAX} users`)
    : undefined;
};

const DECOY_KEY_BYTES = 32;

/** The result has an entry for each user. */
export const alterScramUsers = (
  {
    controller,
    image,
    quorum,
    random,
  }: Pick<BrokerServices, 'controller' | 'image' | 'quorum' | 'random'>,
  changes: readonly ScramChange[],
): Promise<Decision<readonly ScramResult[]>> =>
  controller.change('SCRAM users', () => {
    const newKey = (): Uint8Array => random.bytes(DECOY_KEY_BYTES);
    const { ops, results } = decideScramChanges(changes, image, quorum.tree, newKey);
    return decided({ ops, value: results });
  });
