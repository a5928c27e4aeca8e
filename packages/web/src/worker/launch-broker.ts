/**
 * Starts a broker in a web worker, and returns an object through which the page can connect to the broker and stop it.
 */
import { TransportError, type Clock, type Dial } from '@odradek/ports';
import { connectPort, type MessagePortLike } from '@odradek/transport/message-port';
import { proxy, transfer, wrap } from 'comlink';
import type { DeliverPort } from '../cluster/peer-ports.ts';
import type { Credentials } from '../credentials/token-source.ts';
import { IdlePreload } from '../idle-preload.ts';
import type { BrokerControl, Failure, MemberOptions, WorkerStatus } from './control.ts';
import { HostedBrokerError, errorOf } from './failure.ts';
import { OpenConnections } from './open-connections.ts';

export interface LaunchOptions {
  readonly start: MemberOptions;
  readonly worker?: (() => Worker) | undefined;
  readonly clock: Clock;
  /** Opens connections to the other members of a cluster. */
  readonly deliverPort?: DeliverPort;
  /** For the server of `start.mirror`, or the servers of the cluster. */
  readonly credentials?: Credentials | undefined;
  /** Called immediately when the worker has ended, for any reason. */
  readonly onOver?: () => void;
}

export interface LaunchedBroker {
  readonly worker: Worker;
  /** Rejects if the broker could not start. The worker has ended then. */
  readonly started: Promise<void>;
  readonly dial: Dial;
  /** Closes all connections that `dial` has opened. */
  endClients(): void;
  /** Accepts the cluster member with this address at the other end of the port. */
  connectPeer(port: MessagePort, address: string): void;
  /** Reports that the cluster member at this address has ended. */
  peerEnded(address: string): void;
  status(): Promise<WorkerStatus>;
  readonly readTail: BrokerControl['readTail'];
  stop(): Promise<void>;
  terminate(): void;
  readonly ended: Promise<void>;
}

export function launchBroker(options: LaunchOptions): LaunchedBroker {
  const { start, worker: makeWorker = defaultWorker, clock, deliverPort, credentials } = options;
  const worker = makeWorker();
  const control = wrap<BrokerControl>(worker);
  const clients = new OpenConnections<string>();
  let isOver = false;
  let preload: IdlePreload | undefined;
  let resolveOver!: () => void;
  const over = new Promise<void>((resolve) => (resolveOver = resolve));
  const openReads = new Set<() => void>();
  const terminate = (): void => {
    if (isOver) return;
    isOver = true;
    preload?.close();
    worker.terminate();
    // Some browsers would leave the connections to a terminated worker open.
    clients.end(() => true);
    options.onOver?.();
    for (const giveUp of openReads) giveUp();
    resolveOver();
  };
  const broken = new Promise<Failure>((resolve) =>
    worker.addEventListener('error', ({ message }) =>
      resolve({
        name: 'Error',
        message: `the worker cannot run: ${message ?? 'its program cannot be fetched'}`,
      }),
    ),
  );
  const begin = async (): Promise<void> => {
    const beginning = control.start(
      start,
      deliverPort && proxy(deliverPort),
      credentials && proxy(credentials),
    );
    const gone = over.then(() => ({ name: 'Error', message: 'the worker was ended' }));
    const failure = await Promise.race([beginning, broken, gone]);
    if (failure !== undefined) {
      terminate();
      throw errorOf(failure);
    }
    if (!isOver) preload = new IdlePreload({ clock, load: () => control.preload(start) });
  };
  const started = begin();
  const ended = Promise.race([
    over,
    started.then(async () => {
      const failure = await Promise.race([control.ended(), broken]);
      terminate();
      if (failure !== undefined) throw errorOf(failure);
    }),
  ]);
  // The page need not await these promises. Their errors must not be reported as unhandled then.
  started.catch(() => {});
  ended.catch(() => {});
  return {
    worker,
    started,
    async dial({ host, port }) {
      if (isOver) throw new TransportError('The broker’s worker has ended.');
      const { port1, port2 } = new MessageChannel();
      const remoteAddress = `${host}:${port}`;
      const client = connectPort(port1 as unknown as MessagePortLike, { clock, remoteAddress });
      // Not awaited: if the worker hangs, the client notices that nothing answers, as with any broker.
      void control.connect(transfer(port2, [port2]), 'page');
      return clients.add(client, remoteAddress);
    },
    endClients: () => clients.end(() => true),
    connectPeer: (port, address) => void control.connectPeer(transfer(port, [port]), address),
    peerEnded: (address) => void control.peerEnded(address),
    async status() {
      const status = isOver ? undefined : await Promise.race([control.status(), over]);
      if (status === undefined) throw new HostedBrokerError('the broker’s worker has ended');
      return status;
    },
    readTail: (topic, partition) =>
      new Promise((resolve, reject) => {
        // A race with `over` would keep every result in memory until the worker ends.
        const giveUp = (): void => resolve(undefined);
        if (isOver) return giveUp();
        openReads.add(giveUp);
        void control
          .readTail(topic, partition)
          .then(resolve, reject)
          .finally(() => openReads.delete(giveUp));
      }),
    async stop() {
      if (isOver) return;
      const failure = await Promise.race([control.stop(), over]);
      terminate();
      if (failure !== undefined) throw errorOf(failure as Failure);
    },
    terminate,
    ended,
  };
}

const defaultWorker = (): Worker =>
  new Worker(new URL('./broker.worker.ts', import.meta.url), { type: 'module' });
