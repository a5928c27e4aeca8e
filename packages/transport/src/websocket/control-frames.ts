/** The control frames that a server sends (RFC 6455, section 5.5). */

/** A ping without data, from a server to a client. */
export const pingFrame = (): Uint8Array => Uint8Array.of(0x89, 0);

/** The answer to a ping. The data of a control frame has at most 125 bytes. */
export const pongFrame = (data: Uint8Array): Uint8Array =>
  Uint8Array.of(0x8a, data.length, ...data);

/** Stands for a close frame that has no code (RFC 6455, section 7.4.1). */
const noCode = 1005;

/** A reason that does not fit into a control frame is left out. */
export function closeFrame(code: number, reason: string): Uint8Array {
  if (code === noCode) return Uint8Array.of(0x88, 0);
  const text = Buffer.from(Buffer.byteLength(reason) <= 123 ? reason : '');
  return Uint8Array.of(0x88, 2 + text.length, code >>> 8, code & 0xff, ...text);
}
