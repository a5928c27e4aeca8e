/** The entry point of a dedicated web worker that runs a broker. launch-broker.ts starts and controls this worker. */
import { expose, transfer } from 'comlink';
import { pickOptions } from '@odradek/ports/options';
import { connectPort, type MessagePortLike } from '@odradek/transport/message-port';
import { PeerPorts } from '../cluster/peer-ports.ts';
import { createBrowserClock } from '../host.ts';
import { failureOf, statusOf, type BrokerControl, type Failure } from './control.ts';
import { hostBroker, type BrokerEntryPoints, type HostedBroker } from './host-broker.ts';
import { HOST_OPTIONS } from './host-options.ts';
import { preloadWorker } from './preload.ts';

const clock = createBrowserClock();
let entryPoints: BrokerEntryPoints | undefined;
let host: HostedBroker | undefined;
let peers: PeerPorts | undefined;
let ended: Promise<Failure | undefined> = Promise.resolve(undefined);

const outcomeOf = (work: Promise<unknown>): Promise<Failure | undefined> =>
  work.then(() => undefined, failureOf);

const control: BrokerControl = {
  start(options, deliverPort, credentials) {
    if (deliverPort !== undefined)
      peers = new PeerPorts(clock, (address, port) => deliverPort(address, transfer(port, [port])));
    const starting = hostBroker({
      ...pickOptions(options, HOST_OPTIONS),
      ...(peers && { dialPeer: peers.dial }),
      ...(credentials && { credentials }),
      onListening: (it) => (entryPoints = it),
    });
    return outcomeOf(
      starting.then((it) => {
        host = it;
        ended = outcomeOf(it.stopped);
      }),
    );
  },
  connect(port, remoteAddress) {
    const client = connectPort(port as unknown as MessagePortLike, { clock, remoteAddress });
    if (entryPoints === undefined) client.destroy();
    else entryPoints.accept(client);
  },
  connectPeer(port, address) {
    const peer = peers?.connect(port, address);
    if (entryPoints === undefined) peer?.destroy();
    else if (peer !== undefined) entryPoints.acceptPeer(peer);
  },
  peerEnded: (address) => peers?.ended(address),
  status: async () => host && statusOf(host),
  async readTail(topic, partition) {
    const tail = await host?.readTail(topic, partition);
    return tail && { ...tail, location: host!.status.location };
  },
  preload: preloadWorker,
  ended: () => ended,
  stop: () => outcomeOf((host ?? entryPoints)?.stop() ?? Promise.resolve()),
};

expose(control);
