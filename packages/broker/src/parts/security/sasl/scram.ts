/**
 * The mechanisms SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677): client and broker prove to each other that they
 * know the password, without sending it. A login with an unknown user name goes through the same steps as a login with
 * a wrong password, so that a client cannot find out which users exist.
 */
import type { Cryptography } from '@odradek/ports';
import { utf8Decode, utf8Encode } from '@odradek/protocol';
import {
  channelBindingOf,
  formatServerFinal,
  formatServerFirst,
  parseClientFinal,
  parseClientFirst,
  type ClientFirst,
} from '@odradek/protocol/sasl';
import { failed, type SaslExchange, type SaslStep } from '../../../security/exchange.ts';
import { equalsInConstantTime } from './plain.ts';
import type { ScramCredential, ScramMechanism } from '../../../security/scram-credential.ts';

export interface ScramOptions {
  readonly mechanism: ScramMechanism;
  readonly cryptography: Cryptography;
  /** Random printable characters without a comma. */
  readonly newNonce: () => string;
  readonly find: (user: string) => ScramCredential | undefined;
  /** Returns a function that tells whether the user was removed since this call. */
  readonly watchRemoval?: (user: string) => () => boolean;
  /** A credential that no password matches, for users that do not exist. */
  readonly decoyOf: (user: string) => Promise<ScramCredential>;
}

interface Challenged {
  readonly first: ClientFirst;
  readonly isKnown: boolean;
  readonly credential: ScramCredential;
  /** The nonce of the client, followed by that of the broker. */
  readonly nonce: string;
  readonly serverFirst: string;
}

export class ScramExchange implements SaslExchange {
  readonly #options: ScramOptions;
  #challenged: Challenged | undefined;

  constructor(options: ScramOptions) {
    this.#options = options;
  }

  next(token: Uint8Array): Promise<SaslStep> {
    const message = utf8Decode(token);
    return this.#challenged === undefined
      ? this.#challenge(message)
      : this.#verify(message, this.#challenged);
  }

  async #challenge(message: string): Promise<SaslStep> {
    const { find, decoyOf, newNonce } = this.#options;
    const first = parseClientFirst(message);
    if (first === undefined) return failed('the first SCRAM message is malformed');
    if (first.isToken) return failed('delegation tokens are not supported');
    if (first.authorizationId !== '' && first.authorizationId !== first.user)
      return failed('the client asked to act as another user');
    // The decoy is calculated in any case, so that the time does not tell whether the user exists.
    const decoy = await decoyOf(first.user);
    const known = find(first.user);
    const credential = known ?? decoy;
    const nonce = first.nonce + newNonce();
    const serverFirst = formatServerFirst({ ...credential, nonce });
    this.#challenged = { first, isKnown: known !== undefined, credential, nonce, serverFirst };
    return { kind: 'challenge', token: utf8Encode(serverFirst) };
  }

  async #verify(message: string, challenged: Challenged): Promise<SaslStep> {
    const { cryptography, mechanism, find, watchRemoval } = this.#options;
    const { first, isKnown, credential, nonce, serverFirst } = challenged;
    const final = parseClientFinal(message);
    if (final === undefined) return failed('the last SCRAM message is malformed');
    // librdkafka 2.0 repeats its own nonce in front of the agreed one. Kafka accepts this, too. It is safe because the
    // proof covers the nonce.
    if (!final.nonce.endsWith(nonce) || final.channelBinding !== channelBindingOf(first.header))
      return failed('the last SCRAM message does not belong to the first one');
    const signed = utf8Encode(`${first.bare},${serverFirst},${final.withoutProof}`);
    const { hmac, digest } = cryptography;
    const signature = await hmac(mechanism.hash, credential.storedKey, signed);
    if (final.proof.length !== signature.length) return failed('the SCRAM proof is malformed');
    const clientKey = signature.map((byte, index) => byte ^ final.proof[index]!);
    const storedKey = await digest(mechanism.hash, clientKey);
    if (!equalsInConstantTime(storedKey, credential.storedKey) || !isKnown)
      return failed('the user name or the password is wrong');
    const reply = formatServerFinal(await hmac(mechanism.hash, credential.serverKey, signed));
    // A client can take its time between its two messages.
    const current = find(first.user);
    if (current === undefined || !equalsInConstantTime(current.storedKey, credential.storedKey))
      return failed('the user was removed or got a new password during the login');
    return {
      kind: 'authenticated',
      token: utf8Encode(reply),
      user: first.user,
      ...(watchRemoval && { isRevoked: watchRemoval(first.user) }),
    };
  }
}
