/**
 * Encodes and decodes base64 with padding (RFC 4648). This package must not depend on functions of Node or browsers, so
 * it cannot use `btoa` and `atob`. Where an engine has the methods of ECMAScript 2026, they do the work.
 */
import { utf8Decode } from '../bytes/utf8.ts';
const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
/** By the code of the sign. */
const VALUES = /*@__PURE__*/ Array.from({ length: 128 }, (_, code) =>
  ALPHABET.indexOf(String.fromCharCode(code)),
);
/** A repeated group would overflow the stack of the regular expression on a long text. */
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;
const PADDING = 0x3d;

type MayEncode = Uint8Array & { toBase64?(): string };
type MayDecode = Uint8ArrayConstructor & { fromBase64?(text: string): Uint8Array };

/** Collects the signs as bytes, because a string that grows by single characters needs 32 bytes for each. */
export function bytesToBase64(bytes: Uint8Array): string {
  const text = (bytes as MayEncode).toBase64?.();
  if (text !== undefined) return text;
  const signs = new Uint8Array(4 * Math.ceil(bytes.length / 3)).fill(PADDING);
  for (let at = 0, to = 0; at < bytes.length; at += 3, to += 4) {
    const bits = (bytes[at]! << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0);
    for (let sign = Math.min(3, bytes.length - at); sign >= 0; sign--)
      signs[to + sign] = ALPHABET.charCodeAt((bits >> (18 - 6 * sign)) & 63);
  }
  return utf8Decode(signs);
}

/** Undefined for an invalid text. */
export function base64ToBytes(text: string): Uint8Array | undefined {
  if (text.length % 4 !== 0 || !BASE64.test(text)) return undefined;
  const decoded = (Uint8Array as MayDecode).fromBase64?.(text);
  if (decoded !== undefined) return decoded;
  const signs = text.replace(/=+$/, '');
  const bytes = new Uint8Array(Math.floor((signs.length * 3) / 4));
  let bits = 0;
  let at = 0;
  for (let index = 0; index < signs.length; index += 1) {
    bits = ((bits << 6) | VALUES[signs.charCodeAt(index)]!) & 0xffffff;
    // Each character adds six bits. In a group of four, every character except the first completes a byte.
    if (index % 4 !== 0) bytes[at++] = (bits >> (6 - 2 * (index % 4))) & 0xff;
  }
  return bytes;
}
