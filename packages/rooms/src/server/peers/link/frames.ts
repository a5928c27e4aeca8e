/** The frames of a link: a length (int32), a kind (int8), a channel (uint32), and a body. */
export const Kind = {
  ping: 0,
  /** The body is the JSON of `[service, header]`. Only the end that has dialled sends it. */
  open: 1,
  /** A piece of a message that goes on. */
  piece: 2,
  lastPiece: 3,
  /** Allows `CREDIT_BYTES` more. */
  credit: 4,
  close: 5,
  /** The body is the reason. */
  fail: 6,
} as const;
export type Kind = (typeof Kind)[keyof typeof Kind];

export interface Frame {
  readonly kind: Kind;
  readonly channel: number;
  readonly body: Uint8Array;
}

const LENGTH_BYTES = 4;
export const HEAD_BYTES = 5;
export const BODY_BYTES_MAX = 256 * 1024;
export const NO_BODY = /* @__PURE__ */ new Uint8Array(0);

export const sizeOf = ({ body }: Frame): number => LENGTH_BYTES + HEAD_BYTES + body.length;

export function encodeFrames(frames: readonly Frame[]): Uint8Array {
  const bytes = new Uint8Array(frames.reduce((sum, frame) => sum + sizeOf(frame), 0));
  const view = new DataView(bytes.buffer);
  let at = 0;
  for (const frame of frames) {
    view.setUint32(at, HEAD_BYTES + frame.body.length);
    bytes[at + LENGTH_BYTES] = frame.kind;
    view.setUint32(at + LENGTH_BYTES + 1, frame.channel);
    bytes.set(frame.body, at + LENGTH_BYTES + HEAD_BYTES);
    at += sizeOf(frame);
  }
  return bytes;
}

/** Takes a frame without its length. The body is a copy, so a small message keeps no large buffer alive. */
export function decodeFrame(bytes: Uint8Array): Frame {
  if (bytes.length < HEAD_BYTES || bytes[0]! > Kind.fail) throw new Error('a frame is malformed');
  const channel = ((bytes[1]! << 24) | (bytes[2]! << 16) | (bytes[3]! << 8) | bytes[4]!) >>> 0;
  return { kind: bytes[0] as Kind, channel, body: bytes.slice(HEAD_BYTES) };
}
