/**
 * Opens lightweight TCP or WebSocket connections for benchmarks with thousands of clients. The WebSocket client does
 * only what the benchmark needs, so that the measured time is that of the server and not that of a library.
 */
import { connect, type Socket } from 'node:net';
import type { Endpoint } from '@odradek/ports';

export interface LightLink {
  send(bytes: Buffer): void;
  close(): void;
}

export interface LinkTarget extends Endpoint {
  /** The path of the WebSocket endpoint. Without it, the connection uses TCP. */
  readonly path?: string;
}

/** The bytes are valid only during the call. */
type OnBytes = (bytes: Buffer) => void;

/** All connections read into this buffer. Each chunk is processed before the next one is read. */
const shared = Buffer.allocUnsafeSlow(1024 * 1024);
const END_OF_HEADERS = '\r\n\r\n';
const BINARY = 0x82;
const PING = 0x9;
const PONG = 0x8a;
const MASKED = 0x80;

export const openLightLink = (target: LinkTarget, onBytes: OnBytes): Promise<LightLink> =>
  target.path === undefined ? openTcp(target, onBytes) : openWebSocket(target, onBytes);

const openTcp = async (target: Endpoint, onBytes: OnBytes): Promise<LightLink> => {
  const socket = await openSocket(target, onBytes);
  return { send: (bytes) => void socket.write(bytes), close: () => socket.destroy() };
};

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
    headers = undefined;
    if (rest.length > 0) read(rest);
  });
  const read = messageReader(onBytes, (payload) => socket.write(frameOf(PONG, payload)));
  socket.write(
    [
      `GET ${target.path} HTTP/1.1`,
      `Host: ${target.host}:${target.port}`,
      'Connection: Upgrade',
      'Upgrade: websocket',
      'Sec-WebSocket-Version: 13',
      'Sec-WebSocket-Key: YSBiZW5jaG1hcmsgb25seQ==',
      '',
      '',
    ].join('\r\n'),
  );
  const status = (await answer).split('\r\n', 1)[0]!;
  if (!status.includes(' 101 ')) throw new Error(`the WebSocket was refused: ${status}`);
  return {
    send: (bytes) => void socket.write(frameOf(BINARY, bytes)),
    close: () => socket.destroy(),
  };
};

/** A client must mask its frames. With a mask of zeros, the payload stays as it is. */
const frameOf = (first: number, payload: Buffer): Buffer => {
  const isShort = payload.length < 126;
  const head = isShort ? 6 : 8;
  const frame = Buffer.alloc(head + payload.length);
  frame[0] = first;
  frame[1] = MASKED | (isShort ? payload.length : 126);
  if (!isShort) frame.writeUInt16BE(payload.length, 2);
  frame.set(payload, head);
  return frame;
};

/** Returns a function that reads WebSocket frames from chunks, and passes on the payload of data frames. */
const messageReader = (onBytes: OnBytes, onPing: (payload: Buffer) => void): OnBytes => {
  /** The start of a frame header that is split over several chunks. */
  let head = Buffer.alloc(0);
  let opcode = 0;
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
      else if (payload.length > 0) onBytes(payload);
    }
  };
};
