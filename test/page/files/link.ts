/** A link between pages and their server, which counts the bytes that pages send and can fail. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export type Link = Awaited<ReturnType<typeof startLink>>;

export async function startLink(port: number) {
  const sockets = new Set<Socket>();
  let trap: { readonly bytes: number; readonly spring: () => void } | undefined;
  const server = createServer((near) => {
    if (!link.isUp) return void near.destroy();
    const far = connect(link.serverPort, '127.0.0.1');
    sockets.add(near);
    near.on('close', () => sockets.delete(near));
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.setNoDelay().pipe(to);
      from.on('error', () => {});
      from.on('close', () => to.destroySoon());
    }
    let isUpload = false;
    near.on('data', (chunk: Buffer) => {
      const request = /^[A-Z]+ \/bus\/files\/\w+/.exec(chunk.toString('latin1', 0, 40))?.[0];
      if (request) link.requests.push(request);
      if (request) isUpload = request.startsWith('PATCH');
      link.sentBytes += chunk.length;
      if (!trap || !isUpload || link.sentBytes < trap.bytes) return;
      // What the page still sends here is counted and lost.
      near.unpipe(far).resume();
      far.unpipe(near).resume();
      trap.spring();
      trap = undefined;
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const link = {
    url: `ws://127.0.0.1:${(server.address() as AddressInfo).port}/bus`,
    serverPort: port,
    /** Whether it takes new connections. */
    isUp: true,
    sentBytes: 0,
    /** For example 'GET /bus/files/content'. */
    requests: [] as string[],
    /** The connection of the upload that passes this count goes silent. Resolves then. */
    stallAt: (bytes: number) => new Promise<void>((spring) => (trap = { bytes, spring })),
    cut: () => sockets.forEach((socket) => socket.destroy()),
    async [Symbol.asyncDispose]() {
      link.cut();
      await once(server.close(), 'close');
    },
  };
  return link;
}
