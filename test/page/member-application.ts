/**
 * The script of a web page for tests. The page runs a broker, which joins a cluster of servers. The tests run outside
 * the browser and call the page's functions, for example to send a record.
 */
import { BrokerConnection, connect } from '@odradek/client';
import { batchesIn, fetchRequest, fetchResponse } from '@odradek/protocol';
import { startBroker, type StartedBroker } from '@odradek/web/broker';
import type { MemberApp } from './member-app.ts';

const FETCH = { request: fetchRequest, response: fetchResponse, maxVersion: 12 };
const FETCH_BYTES_MAX = 8 * 1024 * 1024;

declare const newToken: () => Promise<string>;

let broker: StartedBroker;

const client = () => connect({ host: broker.clientHost, brokers: broker.bootstrap });

export const app: MemberApp = {
  async join(nodeId, voters, config = {}, { secure, hasTokens = false } = {}) {
    broker = await startBroker({
      name: 'member',
      config: { ...config, 'node.id': String(nodeId), 'controller.quorum.voters': voters },
      ...(secure !== undefined && { secure }),
      ...(hasTokens && { credentials: () => newToken() }),
    });
  },
  leave: () => broker.stop(),
  /** Returns the size and the hash of the broker's replica. */
  async replica(topic) {
    const [host, port] = broker.bootstrap.split(':') as [string, string];
    const connection = await BrokerConnection.open(
      broker.clientHost,
      { host, port: Number(port) },
      { clientId: 'reader', requestTimeoutMs: 10_000 },
    );
    const batches: Uint8Array<ArrayBuffer>[] = [];
    for (let fetchOffset = 0, isMore = true; isMore;) {
      const partition = { partition: 0, fetchOffset, partitionMaxBytes: FETCH_BYTES_MAX };
      const { responses } = await connection.request(FETCH, {
        maxWaitMs: 0,
        minBytes: 0,
        maxBytes: FETCH_BYTES_MAX,
        topics: [{ topic, partitions: [partition] }],
        forgottenTopicsData: [],
      });
      const { errorCode, records } = responses[0]!.partitions[0]!;
      if (errorCode !== 0) throw new Error(`the replica cannot be read: ${errorCode}`);
      isMore = false;
      for (const batch of batchesIn(records ?? new Uint8Array(0))) {
        batches.push(batch.slice() as Uint8Array<ArrayBuffer>);
        fetchOffset = batch.nextOffset;
        isMore = true;
      }
    }
    connection.close();
    const all = await new Blob(batches).arrayBuffer();
    const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', all));
    return {
      sizeBytes: all.byteLength,
      sha256: [...digest].map((it) => it.toString(16).padStart(2, '0')).join(''),
    };
  },
  async brokers() {
    await using bus = await client();
    const { brokers } = await bus.admin.describeCluster();
    return brokers.map(({ nodeId, host, port }) => `${nodeId}@${host}:${port}`);
  },
  async send(topic, value) {
    await using bus = await client();
    return (await bus.send(topic, { value })).offset;
  },
};
