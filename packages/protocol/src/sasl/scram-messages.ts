/**
 * Formats and parses the four messages of SCRAM authentication (RFC 5802): client-first, server-first, client-final and
 * server-final.
 */
import { utf8Encode } from '../bytes/utf8.ts';
import { base64ToBytes, bytesToBase64 } from './base64.ts';

/** The header of a client's first message. It says that the client does not support channel binding. */
const NO_CHANNEL_BINDING = 'n,,';

export interface ClientFirst {
  /** The part in front of the signed text: "n,," or "n,a=alice,". */
  readonly header: string;
  /** Empty if the client does not ask to act as another user. */
  readonly authorizationId: string;
  /**
   * The signed text: the message without its header. Both sides sign the exact text of the first three messages, so the
   * server needs this text to verify the client's signature.
   */
  readonly bare: string;
  readonly user: string;
  readonly nonce: string;
  /** Kafka's extension for delegation tokens. */
  readonly isToken: boolean;
}

export interface ServerFirst {
  readonly nonce: string;
  readonly salt: Uint8Array;
  readonly iterations: number;
}

export interface ClientFinal {
  readonly channelBinding: string;
  readonly nonce: string;
  readonly proof: Uint8Array;
  /** The signed text: the message without its proof. The server needs it to verify the client's signature. */
  readonly withoutProof: string;
}

export const formatClientFirst = (
  user: string,
  nonce: string,
): { readonly message: string; readonly bare: string } => {
  const bare = `n=${escapeName(user)},r=${nonce}`;
  return { message: `${NO_CHANNEL_BINDING}${bare}`, bare };
};

export function parseClientFirst(message: string): ClientFirst | undefined {
  const match =
    /^(n,(?:a=([^,]+))?,)((?:m=[^,]+,)?n=([^,]+),r=([!-+\--~]+)((?:,[A-Za-z]+=[^,]+)*))$/.exec(
      message,
    );
  if (match === null) return undefined;
  const [, header = '', authorizationId = '', bare = '', name = '', nonce = '', extensions = ''] =
    match;
  const user = unescapeName(name);
  const actsAs = unescapeName(authorizationId);
  // RFC 5802: a server must refuse mandatory extensions that it does not know.
  if (user === undefined || actsAs === undefined || bare.startsWith('m=')) return undefined;
  const isToken = extensions.split(',').includes('tokenauth=true');
  return { header, authorizationId: actsAs, bare, user, nonce, isToken };
}

export const formatServerFirst = ({ nonce, salt, iterations }: ServerFirst): string =>
  `r=${nonce},s=${bytesToBase64(salt)},i=${iterations}`;

export function parseServerFirst(message: string): ServerFirst | undefined {
  const match = /^r=([!-+\--~]+),s=([^,]+),i=([1-9]\d{0,8})(?:,|$)/.exec(message);
  const salt = base64ToBytes(match?.[2] ?? '-');
  if (match === null || salt === undefined) return undefined;
  return { nonce: match[1]!, salt, iterations: Number(match[3]) };
}

export const formatClientFinal = (nonce: string): string =>
  `c=${channelBindingOf(NO_CHANNEL_BINDING)},r=${nonce}`;

export const withProof = (withoutProof: string, proof: Uint8Array): string =>
  `${withoutProof},p=${bytesToBase64(proof)}`;

export function parseClientFinal(message: string): ClientFinal | undefined {
  const match = /^(c=([^,]+),r=([!-+\--~]+)(?:,[A-Za-z]+=[^,]+)*),p=([^,]+)$/.exec(message);
  const proof = base64ToBytes(match?.[4] ?? '-');
  if (match === null || proof === undefined) return undefined;
  return { withoutProof: match[1]!, channelBinding: match[2]!, nonce: match[3]!, proof };
}

export const formatServerFinal = (signature: Uint8Array): string => `v=${bytesToBase64(signature)}`;

/** The server's signature. Undefined if the message is malformed or reports an error. */
export const parseServerFinal = (message: string): Uint8Array | undefined =>
  base64ToBytes(/^v=([^,]+)(?:,|$)/.exec(message)?.[1] ?? '-');

/** Returns the channel binding that a client must send in its final message, if its first message had this header. */
export const channelBindingOf = (header: string): string => bytesToBase64(utf8Encode(header));

const escapeName = (name: string): string => name.replaceAll('=', '=3D').replaceAll(',', '=2C');

/** Undefined if the name has an "=" that escapes nothing. */
const unescapeName = (name: string): string | undefined =>
  /=(?!2C|3D)/.test(name) ? undefined : name.replaceAll('=2C', ',').replaceAll('=3D', '=');
