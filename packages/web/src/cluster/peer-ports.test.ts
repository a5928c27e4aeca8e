/**
 * Tests the connections between the brokers of a cluster that runs in a web page. When the web worker of a broker ends,
 * the connections to this broker must close.
 */
import { describe, expect, it } from 'vitest';
import { createBrowserClock } from '../host.ts';
import { PeerPorts } from './peer-ports.ts';

const ADDRESS = { host: 'broker-2.odradek.worker', port: 9092 };

describe('connections to the other members', () => {
  /** Nothing listens at these ports, as if the worker had ended in a browser that does not report it. */
  const silent: MessagePort[] = [];
  const peersWhere = (isUp: boolean): PeerPorts =>
    new PeerPorts(createBrowserClock(), (_, port) => {
      silent.push(port);
      return Promise.resolve(isUp);
    });

  it('close when the page reports the end of their member, and only then', async () => {
    const peers = peersWhere(true);
    const closed: string[] = [];
    const open = async (endpoint: typeof ADDRESS): Promise<void> => {
      const connection = await peers.dial(endpoint);
      connection.start({
        onBytes() {},
        onDrain() {},
        onClose: () => closed.push(connection.remoteAddress),
      });
    };
    await open(ADDRESS);
    await open({ ...ADDRESS, host: 'broker-3.odradek.worker' });
    peers.ended('broker-2.odradek.worker:9092');
    await expect.poll(() => closed).toEqual(['broker-2.odradek.worker:9092']);
    peers.ended('broker-3.odradek.worker:9092');
    await expect.poll(() => closed).toHaveLength(2);
  });

  it('cannot be opened to a member that is down', async () => {
    await expect(peersWhere(false).dial(ADDRESS)).rejects.toMatchObject({
      name: 'TransportError',
      message: expect.stringContaining('broker-2.odradek.worker:9092 is down'),
    });
  });
});
