/**
 * Text messages between a client of rooms and a Durable Object, beside the stream of bytes.
 *
 * - Cloudflare answers one fixed text without waking the object. That is the heartbeat.
 * - An object cannot see how much of what it has sent is still in its buffers. So it asks for receipts: the client sends
 *   such a text back as it is. The first one comes at once, and tells the client that the server understands text.
 */
import type { AbortSignalLike, Connection } from '@odradek/ports';
import { dialWebSocket, type WebSocketDialOptions, type WebSocketLike } from './client.ts';

export const PING_TEXT = 'ping';
export const PONG_TEXT = 'pong';
export const RECEIPT_PREFIX = 'receipt ';

/** As `dialWebSocket`, for a server that may be a Durable Object. */
export async function dialRoomServer(
  url: string,
  options: WebSocketDialOptions,
  signal?: AbortSignalLike,
): Promise<Connection> {
  let edge: WebSocketLike | undefined;
  const readText = (text: string, webSocket: WebSocketLike): unknown => {
    edge = webSocket;
    if (text.startsWith(RECEIPT_PREFIX)) return void edge.send(text as never);
    return text === PONG_TEXT ? new ArrayBuffer(0) : text;
  };
  const connection = await dialWebSocket(url, { ...options, readText }, signal);
  connection.ping = () => (edge?.send(PING_TEXT as never), edge !== undefined);
  return connection;
}
