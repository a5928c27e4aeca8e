/**
 * An in-memory index of the SCRAM credentials in the cluster's metadata, by mechanism and user name. It also provides
 * decoys: made-up credentials for users that do not exist. A login with a decoy fails as if the password were wrong, so
 * a client cannot find out which users exist.
 */
import type { Cryptography } from '@odradek/ports';
import { utf8Encode } from '@odradek/protocol';
import {
  ITERATIONS_MIN,
  bytesOf,
  type ScramCredential,
  type ScramMechanism,
  type ScramNode,
} from './scram-credential.ts';

const DECOY_SALT_BYTES = 16;

/** Lasts from the creation of a credential to its removal. A new password keeps it. */
interface Account {
  credential: ScramCredential;
  isRemoved: boolean;
}

export class ScramUsers {
  readonly #byMechanism = new Map<string, Map<string, Account>>();
  /** A random key that the cluster stores beside the users. Undefined until the first user is created. */
  #decoyKey: Uint8Array | undefined;

  get size(): number {
    let size = 0;
    for (const users of this.#byMechanism.values()) size += users.size;
    return size;
  }

  get(mechanism: string, user: string): ScramCredential | undefined {
    return this.#byMechanism.get(mechanism)?.get(user)?.credential;
  }

  /** Returns a function that tells whether the user was removed since this call, even if the name is in use again. */
  watchRemoval(mechanism: string, user: string): () => boolean {
    const account = this.#byMechanism.get(mechanism)?.get(user);
    return () => account?.isRemoved !== false;
  }

  setDecoyKey(node: ScramNode | null): void {
    this.#decoyKey = node === null ? undefined : bytesOf(node.decoyKey);
  }

  /** All users with a credential for any mechanism, sorted. */
  names(): readonly string[] {
    const names = new Set([...this.#byMechanism.values()].flatMap((users) => [...users.keys()]));
    return [...names].sort();
  }

  set(mechanism: string, user: string, credential: ScramCredential | null): void {
    let users = this.#byMechanism.get(mechanism);
    if (users === undefined) {
      users = new Map();
      this.#byMechanism.set(mechanism, users);
    }
    const account = users.get(user);
    if (credential === null) {
      if (account !== undefined) account.isRemoved = true;
      users.delete(user);
    } else if (account === undefined) users.set(user, { credential, isRemoved: false });
    else account.credential = credential;
  }

  /**
   * A credential that no password matches. Its salt length and iterations are those of an existing user, if any. The
   * salt depends on the user name, and is the same on all brokers.
   */
  async decoy(
    cryptography: Cryptography,
    { name, hash }: ScramMechanism,
    user: string,
  ): Promise<ScramCredential> {
    const [first] = this.#byMechanism.get(name)?.values() ?? [];
    const typical = first?.credential;
    const key = this.#decoyKey ?? utf8Encode('no user exists');
    const bytes = await cryptography.hmac(hash, key, utf8Encode(`${name} ${user}`));
    const salt = bytes.slice(0, typical?.salt.length ?? DECOY_SALT_BYTES);
    return {
      salt,
      storedKey: new Uint8Array(bytes.length),
      serverKey: bytes,
      iterations: typical?.iterations ?? ITERATIONS_MIN,
    };
  }
}
