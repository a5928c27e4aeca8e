/**
 * A web worker that acts as a candidate in tests of the leader election among browser tabs. While it is the leader, it
 * echoes each message from a client, prefixed with its own id.
 */
import { createBrowserClock } from '../../host.ts';
import { hang } from '../../worker/hang-on-request.testing.ts';
import { Leadership } from '../leadership.ts';

/** Stores the epochs in place of a volume, so that they outlast all workers. */
const nextEpoch = async (name: string): Promise<number> => {
  const cache = await caches.open(`epochs of ${name}`);
  const known = await cache.match('/epoch');
  const epoch = Number((await known?.text()) ?? 0) + 1;
  await cache.put('/epoch', new Response(String(epoch)));
  return epoch;
};

type Order =
  | {
      readonly type: 'run';
      readonly name: string;
      readonly id: string;
      /** How long the start of its host takes. */
      readonly startMs?: number;
      /** Refuses connections, like a broker that is about to stop. */
      readonly refuses?: boolean;
    }
  | { readonly type: 'hang'; readonly forMs: number };

globalThis.addEventListener('message', ({ data }: MessageEvent<Order>) => {
  if (data.type === 'hang') {
    hang(data.forMs);
    return;
  }
  let hosts = 0;
  const hosting = (change: number): void => globalThis.postMessage({ hosts: (hosts += change) });
  const leadership = new Leadership({
    name: data.name,
    clock: createBrowserClock(),
    async start() {
      await new Promise((resolve) => setTimeout(resolve, data.startMs ?? 0));
      hosting(1);
      return {
        epoch: await nextEpoch(data.name),
        accept(connection) {
          if (data.refuses) return connection.destroy();
          connection.start({
            onBytes(chunk) {
              const text = new TextDecoder().decode(chunk);
              connection.send([new TextEncoder().encode(`${data.id}: ${text}`)]);
            },
            onDrain() {},
            onClose() {},
          });
        },
        stop: async () => hosting(-1),
      };
    },
  });
  const { status } = leadership.election;
  status.subscribe(() => globalThis.postMessage({ state: status.getSnapshot().value }));
});
