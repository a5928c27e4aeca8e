/**
 * Manages the user accounts for authentication with SCRAM-SHA-256 and SCRAM-SHA-512 (KIP-554). Brokers receive only
 * salted and hashed passwords.
 */
import type { HashName } from '@odradek/ports';
import {
  alterUserScramCredentialsRequest,
  alterUserScramCredentialsResponse,
  describeUserScramCredentialsRequest,
  describeUserScramCredentialsResponse,
  utf8Encode,
} from '@odradek/protocol';
import type { Input } from '@odradek/protocol';
import { asController, check } from '../admin/asking.ts';
import { api } from '../cluster/api.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { cryptographyOf } from './scram-client.ts';

export type ScramMechanismName = 'SCRAM-SHA-256' | 'SCRAM-SHA-512';

export interface ScramUser {
  readonly name: string;
  readonly mechanisms: readonly {
    readonly mechanism: ScramMechanismName;
    readonly iterations: number;
  }[];
}

export interface PasswordOptions {
  /** The mechanisms that the user may choose from. Each has a salted password of its own. The default is both. */
  readonly mechanisms?: readonly ScramMechanismName[];
  /** How often the password is hashed, from 4096 to 16384. More iterations slow down both guessing and logging in. */
  readonly iterations?: number;
}

/** Kafka's numbers of the mechanisms. */
const MECHANISMS: readonly {
  readonly name: ScramMechanismName;
  readonly hash: HashName;
  readonly type: number;
}[] = [
  { name: 'SCRAM-SHA-256', hash: 'SHA-256', type: 1 },
  { name: 'SCRAM-SHA-512', hash: 'SHA-512', type: 2 },
];
const ITERATIONS_DEFAULT = 4096;
const SALT_BYTES = 16;

const describeUsersApi = /*@__PURE__*/ api(
  describeUserScramCredentialsRequest,
  describeUserScramCredentialsResponse,
);
const alterUsersApi = /*@__PURE__*/ api(
  alterUserScramCredentialsRequest,
  alterUserScramCredentialsResponse,
);
type Changes = Input<typeof alterUserScramCredentialsRequest>;

export async function listUsers(cluster: Cluster): Promise<readonly ScramUser[]> {
  const { errorCode, errorMessage, results } = await cluster.askAny(describeUsersApi, {
    users: null,
  });
  check(errorCode, { api: 'DescribeUserScramCredentials', detail: errorMessage });
  return results.map(({ user, credentialInfos }) => ({
    name: user,
    mechanisms: credentialInfos.flatMap(({ mechanism, iterations }) => {
      const known = MECHANISMS.find((it) => it.type === mechanism);
      return known === undefined ? [] : [{ mechanism: known.name, iterations }];
    }),
  }));
}

/** Creates a user, or changes the password. */
export async function setPassword(
  cluster: Cluster,
  user: string,
  password: string,
  options: PasswordOptions = {},
): Promise<void> {
  const { host } = cluster;
  const { iterations = ITERATIONS_DEFAULT } = options;
  if (password === '') throw new RangeError('the password is empty');
  const cryptography = cryptographyOf(host);
  for (const { hash, type } of chosen(options.mechanisms)) {
    const salt = host.random.bytes(SALT_BYTES);
    const saltedPassword = await cryptography.pbkdf2(hash, utf8Encode(password), salt, iterations);
    // Brokers accept one change for each user in a request.
    const upsertion = { name: user, mechanism: type, iterations, salt, saltedPassword };
    await alter(cluster, { deletions: [], upsertions: [upsertion] });
  }
}

/** Deletes a user. Odradek also ends the user's sessions, while Apache Kafka lets them continue. */
export async function removeUser(cluster: Cluster, user: string): Promise<void> {
  const known = (await listUsers(cluster)).find(({ name }) => name === user);
  // For an unknown user this asks for the deletion of both mechanisms, and the broker reports that the user does not
  // exist.
  for (const { type } of chosen(known?.mechanisms.map((it) => it.mechanism)))
    await alter(cluster, { deletions: [{ name: user, mechanism: type }], upsertions: [] });
}

const chosen = (names: PasswordOptions['mechanisms']) =>
  MECHANISMS.filter(({ name }) => names?.includes(name) ?? true);

const alter = (cluster: Cluster, changes: Changes): Promise<void> =>
  asController(cluster, async () => {
    const { results } = await cluster.askController(alterUsersApi, changes);
    for (const { user, errorCode, errorMessage } of results)
      check(errorCode, { api: `user ${user}`, detail: errorMessage });
  });
