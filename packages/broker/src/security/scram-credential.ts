/**
 * Defines the SCRAM credential (KIP-554), which lets the broker verify a user's password without storing the password
 * itself.
 */
import type { HashName } from '@odradek/ports';
import { base64ToBytes, bytesToBase64 } from '@odradek/protocol/sasl';

export interface ScramMechanism {
  readonly name: string;
  readonly hash: HashName;
  /** Kafka's number of the mechanism in requests. */
  readonly type: number;
}

export const SCRAM_MECHANISMS: readonly ScramMechanism[] = [
  { name: 'SCRAM-SHA-256', hash: 'SHA-256', type: 1 },
  { name: 'SCRAM-SHA-512', hash: 'SHA-512', type: 2 },
];

/** The limits of Apache Kafka. */
export const ITERATIONS_MIN = 4096;
export const ITERATIONS_MAX = 16_384;

export interface ScramCredential {
  readonly salt: Uint8Array;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
  readonly iterations: number;
}

/** The parent node of all credentials. It contains the key for `ScramUsers.decoy` in base64. */
export interface ScramNode {
  readonly decoyKey: string;
}

/** The node of a credential in the metadata tree. The bytes are base64. */
export interface ScramCredentialNode {
  readonly salt: string;
  readonly storedKey: string;
  readonly serverKey: string;
  readonly iterations: number;
}

export const toNode = (credential: ScramCredential): ScramCredentialNode => ({
  salt: bytesToBase64(credential.salt),
  storedKey: bytesToBase64(credential.storedKey),
  serverKey: bytesToBase64(credential.serverKey),
  iterations: credential.iterations,
});

export const fromNode = (node: ScramCredentialNode): ScramCredential => ({
  salt: bytesOf(node.salt),
  storedKey: bytesOf(node.storedKey),
  serverKey: bytesOf(node.serverKey),
  iterations: node.iterations,
});

export const bytesOf = (text: string): Uint8Array => {
  const bytes = base64ToBytes(text);
  if (bytes === undefined) throw new Error('a SCRAM credential in the metadata is not base64');
  return bytes;
};
