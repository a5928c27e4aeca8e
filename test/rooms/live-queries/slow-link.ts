import type { ClientPage } from '@odradek/simulator/testing/rooms';
import type { StreamEnd } from '../../../packages/simulator/src/network/connection.ts';

export const numbered = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, n) => `${prefix}${n}`);

/** The server's end of the connection is full after each message with several rows, until the result is called. */
export function throttle(page: ClientPage): () => void {
  const fullBytes = 2 ** 20;
  let drain = (): void => {};
  page.onConnection = (connection) => {
    const { peer } = connection as StreamEnd;
    const send = peer.send.bind(peer);
    peer.send = (chunks) => {
      if (chunks[0]!.length > 300 && peer.bufferedBytes < fullBytes)
        peer.bufferedBytes += fullBytes;
      return send(chunks);
    };
    drain = () => peer.credit(peer.bufferedBytes < fullBytes ? 0 : fullBytes);
  };
  return () => drain();
}
