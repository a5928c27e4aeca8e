/**
 * Opens lightweight TCP or WebSocket connections for benchmarks with thousands of clients. The WebSocket client does
 * only what the benchmark needs, so that the measured time is that of the server and not that of a library.
 */
import { connect, type Socket } from 'node:net';
import type { Endpoint } from '@odradek/ports';

export interface LightLink {
  send(bytes: Buffer): void;
  close(): void;
  /** Ends the connection with a reset, so that its port is free at once. */
  reset(): void;
  /** Calls `listener` when the connection has ended, by whichever end. */
  onClose(listener: () => void): void;
}

export interface LinkTarget extends Endpoint {
  /** The path of the WebSocket endpoint. Without it, the connection uses TCP. */
  readonly path?: string;
  readonly subprotocol?: string;
  /** Whether the WebSocket sends text messages. */
  readonly isText?: boolean;
}

/** The bytes are valid only during the call. `isEnd` is set if they end a WebSocket message. */
type OnBytes = (bytes: Buffer, isEnd?: boolean) => void;

/** The server has answered the request for a WebSocket with an error. */
export class Refused extends Error {}

/** All connections read into this buffer. Each chunk is processed before the next one is read. */
const shared = Buffer.allocUnsafeSlow(1024 * 1024);
const END_OF_HEADERS = '\r\n\r\n';
const FINAL = 0x80;
const TEXT = 0x81;
const BINARY = 0x82;
const CLOSE = 0x8;
const PING = 0x9;
const PONG = 0x8a;
const MASKED = 0x80;
/** All four bytes of the mask. With zeros, some servers would skip the work of removing it. */
const MASK = 0x5a;

export const openLightLink = (target: LinkTarget, onBytes: OnBytes): Promise<LightLink> =>
  target.path === undefined ? openTcp(target, onBytes) : openWebSocket(target, onBytes);

const openTcp = async (target: Endpoint, onBytes: OnBytes): Promise<LightLink> => {
  const socket = await openSocket(target, onBytes);
  return linkOf(socket, (bytes) => void socket.write(bytes));
};

const linkOf = (socket: Socket, send: LightLink['send']): LightLink => ({
  send,
  close: () => socket.destroy(),
  reset: () => socket.resetAndDestroy(),
  onClose: (listener) => socket.once('close', listener),
});

const openSocket = ({ host, port }: Endpoint, onBytes: OnBytes): Promise<Socket> =>
  new Promise((resolve, reject) => {
    const callback = (length: number): boolean => {
      onBytes(shared.subarray(0, length));
      return true;
    };
    const socket = connect({ host, port, noDelay: true, onread: { buffer: shared, callback } });
    socket.once('connect', () => resolve(socket));
    socket.once('error', reject);
  });

const openWebSocket = async (target: LinkTarget, onBytes: OnBytes): Promise<LightLink> => {
  let accepted: (answer: string) => void = () => {};
  const answer = new Promise<string>((resolve) => (accepted = resolve));
  let headers: string | undefined = '';
  const socket = await openSocket(target, (chunk) => {
    if (headers === undefined) return read(chunk);
    headers += chunk.toString('latin1');
    const end = headers.indexOf(END_OF_HEADERS);
    if (end < 0) return;
    const rest = Buffer.from(headers.slice(end + END_OF_HEADERS.length), 'latin1');
    accepted(headers.slice(0, end));
    // The body of a refusal is no frame.
    if (!headers.startsWith('HTTP/1.1 101 ')) return;
    headers = undefined;
    if (rest.length > 0) read(rest);
  });
  socket.once('close', () => accepted('the connection was closed'));
  const read = messageReader(onBytes, (payload) => socket.write(frameOf(PONG, payload)));
  socket.write(
    [
      `GET ${target.path} HTTP/1.1`,
      `Host: ${target.host}:${target.port}`,
      'Connection: Upgrade',
      'Upgrade: websocket',
      'Sec-WebSocket-Version: 13',
      'Sec-WebSocket-Key: YSBiZW5jaG1hcmsgb25seQ==',
      ...(target.subprotocol ? [`Sec-WebSocket-Protocol: ${target.subprotocol}`] : []),
      '',
      '',
    ].join('\r\n'),
  );
  const status = (await answer).split('\r\n', 1)[0]!;
  if (!status.includes(' 101 ')) {
    socket.destroy();
    throw new Refused(`the WebSocket was refused: ${status}`);
  }
  return linkOf(
    socket,
    (bytes) => void socket.write(frameOf(target.isText ? TEXT : BINARY, bytes)),
  );
};

const frameOf = (first: number, payload: Buffer): Buffer => {
  const isShort = payload.length < 126;
  const head = isShort ? 6 : 8;
  const frame = Buffer.allocUnsafe(head + payload.length);
  frame[0] = first;
  frame[1] = MASKED | (isShort ? payload.length : 126);
  if (!isShort) frame.writeUInt16BE(payload.length, 2);
  for (let at = head - 4; at < head; at++) frame[at] = MASK;
  for (let at = 0; at < payload.length; at++) frame[head + at] = payload[at]! ^ MASK;
  return frame;
};

/** Returns a function that reads WebSocket frames from chunks, and passes on the payload of data frames. */
const messageReader = (onBytes: OnBytes, onPing: (payload: Buffer) => void): OnBytes => {
  /** The start of a frame header that is split over several chunks. */
  let head = Buffer.alloc(0);
  let opcode = 0;
  let isFinal = false;
  /** Payload bytes of the current frame that have not arrived yet. */
  let missing = 0;
  return (chunk) => {
    let bytes = chunk;
    if (head.length > 0) {
      bytes = Buffer.concat([head, chunk]);
      head = Buffer.alloc(0);
    }
    let at = 0;
    while (at < bytes.length) {
      if (missing === 0) {
        const short = bytes[at + 1]! & 0x7f;
        const headBytes = short === 126 ? 4 : short === 127 ? 10 : 2;
        if (bytes.length - at < headBytes) {
          head = Buffer.from(bytes.subarray(at));
          return;
        }
        opcode = bytes[at]! & 0x0f;
        isFinal = bytes[at]! >= FINAL;
        missing =
          headBytes === 2
            ? short
            : headBytes === 4
              ? bytes.readUInt16BE(at + 2)
              : bytes.readUInt32BE(at + 6);
        at += headBytes;
      }
      const payload = bytes.subarray(at, at + missing);
      at += payload.length;
      missing -= payload.length;
      if (opcode === PING) onPing(payload);
      else if (opcode !== CLOSE) onBytes(payload, isFinal && missing === 0);
    }
  };
};
