/**
 * The error for received bytes that are not a valid frame of the protocol. For example, a field is longer than the rest
 * of the frame, a required field is null, or a varint has no final byte. Decoding throws no other error. The receiver
 * closes only the connection from which the bytes came.
 */
export class MalformedFrame extends Error {
  override readonly name = 'MalformedFrame';
}
