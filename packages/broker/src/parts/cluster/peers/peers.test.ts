/**
 * Tests that the members of a cluster can send requests to each other. Also tests that a member refuses connections
 * that do not come from another member. The connections are in memory, without a network.
 */
import { silentLogger, type Connection } from '@odradek/ports';
import {
  decode,
  encode,
  nodeId,
  voteRequest,
  voteResponse,
  type ErrorCode,
  type NodeId,
  type Uuid,
} from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { collectingLogger } from '../../../testing/collecting-logger.ts';
import { connectionPair, type ConnectionPair } from '../../../testing/connection-pair.ts';
import { ManualClock } from '@odradek/ports/testing';
import { seededRandom } from '../../../testing/test-broker.ts';
import { settle } from '../../../testing/turns.ts';
import type { Hello } from './hello.ts';
import { PEER_SILENCE_MS_MAX } from './liveness.ts';
import { HELLO_TIMEOUT_MS, type AnswerPeer } from './peer-channel.ts';
import { PEER_BACKOFF } from './peer-link.ts';
import { Peers } from './peers.ts';
import { PeerError } from '../../../membership/peer-requests.ts';

const vote = { request: voteRequest, response: voteResponse, version: 2 };
const BALLOT = { clusterId: 'c', voterId: 2, topics: [] };
const directoryId = (n: number): Uuid => n.toString(16).padStart(32, '0') as Uuid;

const answering: AnswerPeer = (from, { apiVersion, body }) => {
  const { clusterId } = decode(voteRequest, apiVersion, body);
  return encode(voteResponse, apiVersion, {
    // The error code tells the test which node has sent the request.
    errorCode: Number(from.nodeId) as ErrorCode,
    topics: [{ topicName: clusterId ?? '', partitions: [] }],
  });
};

/** Members by id. They reach each other unless they are in `away` or `hidden`. */
const cluster = (
  hellos: readonly Hello[],
  answer: AnswerPeer = answering,
  through = (connection: Connection): Connection => connection,
) => {
  const clock = new ManualClock();
  const logger = collectingLogger();
  const pairs: ConnectionPair[] = [];
  const away = new Set<NodeId>();
  const hidden = new Set<NodeId>();
  const lost: string[] = [];
  let dials = 0;
  const members = new Map<NodeId, Peers>();
  for (const hello of hellos) {
    members.set(
      hello.nodeId,
      new Peers({
        self: () => hello,
        address: (to) => (hidden.has(to) ? undefined : { host: 'node', port: to }),
        dial: ({ port }): Promise<Connection> => {
          dials += 1;
          const there = members.get(nodeId(port));
          if (there === undefined || away.has(nodeId(port)))
            return Promise.reject(new Error(`nothing listens at node:${port}`));
          const pair = connectionPair();
          pairs.push(pair);
          there.accept(pair.ends[1]);
          return Promise.resolve(through(pair.ends[0]));
        },
        answer,
        onLost: (id, wasLast) =>
          lost.push(`${hello.nodeId} lost ${wasLast ? '' : 'one link to '}${id}`),
        clock,
        random: seededRandom(hello.nodeId),
        logger,
      }),
    );
  }
  const at = (id: number): Peers => members.get(nodeId(id))!;
  return { clock, logger, pairs, away, hidden, lost, at, dials: () => dials };
};

const member = (id: number, clusterId: string | null = 'c'): Hello => ({
  nodeId: nodeId(id),
  clusterId,
  directoryId: directoryId(id),
});

/** Delivers the received bytes only when the connection ends, as to a process that was suspended meanwhile. */
const inOneTask = (connection: Connection): Connection => ({
  remoteAddress: connection.remoteAddress,
  bufferedBytes: 0,
  start(handler) {
    const held: Uint8Array[] = [];
    connection.start({
      ...handler,
      onBytes: (bytes) => void held.push(bytes.slice()),
      onClose(cause) {
        for (const bytes of held) handler.onBytes(bytes, true);
        handler.onClose(cause);
      },
    });
  },
  send: (chunks) => connection.send(chunks),
  pause: () => connection.pause(),
  resume: () => connection.resume(),
  close: () => connection.close(),
  destroy: () => connection.destroy(),
});

const why = (promise: Promise<unknown>): Promise<string> =>
  promise.then(
    () => 'it was answered',
    (error: unknown) =>
      error instanceof PeerError ? error.message : `no PeerError: ${String(error)}`,
  );

describe('members of a cluster', () => {
  it('send each other requests with the id of the sender', async () => {
    const { at, dials } = cluster([member(1), member(2)]);
    const [first, second] = await Promise.all([
      at(1).ask(nodeId(2), vote, BALLOT, 1_000),
      at(1).ask(nodeId(2), vote, BALLOT, 1_000),
    ]);
    expect(first.errorCode).toBe(1);
    expect(second.topics[0]?.topicName).toBe('c');
    expect(dials()).toBe(1);
    expect(at(1).states()).toEqual([{ nodeId: 2, state: 'up', reason: null }]);
  });

  it('reach a member without an address over the connection that this member has opened', async () => {
    const { at, hidden, dials } = cluster([member(1), member(2)]);
    await at(1).ask(nodeId(2), vote, BALLOT, 1_000);
    hidden.add(nodeId(1));
    expect((await at(2).ask(nodeId(1), vote, BALLOT, 1_000)).errorCode).toBe(2);
    expect(dials()).toBe(1);
  });

  it('reach a member without an address over its newest connection, even if an old one still seems open', async () => {
    const { at, hidden, pairs, dials } = cluster([member(1), member(2)]);
    await at(1).ask(nodeId(2), vote, BALLOT, 1_000);
    hidden.add(nodeId(1));
    pairs[0]!.mute();
    pairs[0]!.ends[0].destroy();
    await settle();
    at(1).reach(nodeId(2));
    await settle();
    expect(dials()).toBe(2);
    const answered = at(2).ask(nodeId(1), vote, BALLOT, 1_000);
    expect(await Promise.race([answered, settle().then(() => 'nothing')])).toMatchObject({
      errorCode: 2,
    });
  });

  it('do not count a member without an address as unreachable after it has connected', async () => {
    const { at, hidden } = cluster([member(1), member(2)]);
    hidden.add(nodeId(1));
    expect(await why(at(2).ask(nodeId(1), vote, BALLOT, 1_000))).toContain('address');
    expect(at(2).unreachable()).toEqual([1]);
    at(1).reach(nodeId(2));
    await settle();
    expect(at(2).unreachable()).toEqual([]);
    expect((await at(2).ask(nodeId(1), vote, BALLOT, 1_000)).errorCode).toBe(2);
  });

  it('accept a member that has not joined its cluster yet', async () => {
    const { at } = cluster([member(1, null), member(2)]);
    expect((await at(1).ask(nodeId(2), vote, BALLOT, 1_000)).errorCode).toBe(1);
  });

  it('report a failed request to its sender, and continue', async () => {
    let asked = 0;
    const { at, logger } = cluster([member(1), member(2)], (from, request) => {
      if (asked++ === 0) throw new Error('a defect');
      return answering(from, request);
    });
    expect(await why(at(1).ask(nodeId(2), vote, BALLOT, 1_000))).toBe('node 2 refused: a defect');
    expect((await at(1).ask(nodeId(2), vote, BALLOT, 1_000)).errorCode).toBe(1);
    expect(logger.lines.join()).toContain('a request of a peer failed');
  });
});

describe('a member refuses', () => {
  it.each([
    ['of another cluster', member(2, 'other'), 'belongs to cluster'],
    ['with another id than expected', { ...member(2), nodeId: nodeId(3) }, 'belongs to node 3'],
    ['that is the member itself', { ...member(1), nodeId: nodeId(1) }, 'has connected to itself'],
    ['with the same id', { ...member(7), nodeId: nodeId(1) }, 'there are two nodes 1'],
  ])('a peer %s', async (_, other, message) => {
    const own = member(1);
    const clock = new ManualClock();
    const options = { clock, random: seededRandom(1), logger: silentLogger, answer: answering };
    const there = new Peers({
      ...options,
      self: () => other,
      address: () => undefined,
      dial: () => Promise.reject(new Error('unreachable')),
    });
    const here = new Peers({
      ...options,
      self: () => own,
      address: () => ({ host: 'node', port: 2 }),
      dial() {
        const pair = connectionPair();
        there.accept(pair.ends[1]);
        return Promise.resolve(pair.ends[0]);
      },
    });
    expect(await why(here.ask(nodeId(2), vote, BALLOT, 1_000))).toContain(message);
  });

  it('connections that send no hello or something else, and does not buffer their bytes', async () => {
    const { at, clock, logger } = cluster([member(1)]);
    const closed: string[] = [];
    const stranger = (name: string, bytes: readonly Uint8Array[]): void => {
      const { ends } = connectionPair();
      at(1).accept(ends[1]);
      ends[0].start({ onBytes() {}, onDrain() {}, onClose: () => closed.push(name) });
      if (bytes.length > 0) ends[0].send(bytes);
    };
    stranger('silent', []);
    stranger('HTTP', [new TextEncoder().encode('GET / HTTP/1.1\r\n\r\n')]);
    stranger('asks first', [Uint8Array.of(0, 0, 0, 9, 1, 0, 0, 0, 1, 0, 52, 0, 2)]);
    stranger('large', [Uint8Array.of(4, 0, 0, 0), new Uint8Array(9_000)]);
    await settle();
    expect(closed.sort()).toEqual(['HTTP', 'asks first', 'large']);
    clock.advance(HELLO_TIMEOUT_MS);
    await settle();
    expect(closed).toContain('silent');
    expect(logger.lines.filter((line) => line.includes('a peer was refused'))).toHaveLength(4);
  });
});

describe('a connection between members', () => {
  it('fails its open requests when it is lost, and the next request connects again', async () => {
    let isSilent = true;
    const { at, pairs, dials } = cluster([member(1), member(2)], (from, request) =>
      isSilent ? new Promise(() => {}) : answering(from, request),
    );
    const asked = why(at(1).ask(nodeId(2), vote, BALLOT, 60_000));
    await settle();
    pairs[0]!.cut(new Error('the cable'));
    expect(await asked).toContain('the connection to node 2 ended: the cable');
    isSilent = false;
    expect((await at(1).ask(nodeId(2), vote, BALLOT, 1_000)).errorCode).toBe(1);
    expect(dials()).toBe(2);
  });

  it('is opened again when it was lost right after the hello', async () => {
    let isFirst = true;
    const through = (connection: Connection): Connection => {
      if (!isFirst) return connection;
      isFirst = false;
      return inOneTask(connection);
    };
    const { clock, pairs, at } = cluster([member(1), member(2)], answering, through);
    const first = why(at(1).ask(nodeId(2), vote, BALLOT, 1_000));
    await settle();
    pairs[0]!.ends[1].destroy();
    expect(await first).toContain('not connected');
    clock.advance(PEER_BACKOFF.maxMs);
    expect((await at(1).ask(nodeId(2), vote, BALLOT, 1_000)).errorCode).toBe(1);
  });

  it('is not retried all the time after a failure: requests fail at once until the next attempt is due', async () => {
    const { at, clock, away, dials } = cluster([member(1), member(2)]);
    away.add(nodeId(2));
    for (let n = 0; n < 20; n++)
      expect(await why(at(1).ask(nodeId(2), vote, BALLOT, 1_000))).toContain('nothing listens');
    expect(dials()).toBe(1);
    away.delete(nodeId(2));
    clock.advance(PEER_BACKOFF.maxMs);
    await settle();
    expect((await at(1).ask(nodeId(2), vote, BALLOT, 1_000)).errorCode).toBe(1);
  });

  it('delays no request beyond its timeout', async () => {
    const { at, clock } = cluster([member(1), member(2)], () => new Promise(() => {}));
    const asked = why(at(1).ask(nodeId(2), vote, BALLOT, 500));
    await settle();
    clock.advance(500);
    expect(await asked).toContain('did not answer within 500 ms');
  });
});

describe('a member with two connections', () => {
  it('is reported as lost only when both have ended', async () => {
    const { at, pairs, lost } = cluster([member(1), member(2)]);
    await at(1).ask(nodeId(2), vote, BALLOT, 1_000);
    await at(2).ask(nodeId(1), vote, BALLOT, 1_000);
    pairs[0]!.cut(new Error('one cable'));
    await settle();
    expect(lost.splice(0).sort()).toEqual(['1 lost one link to 2', '2 lost one link to 1']);
    pairs[1]!.cut(new Error('the other'));
    await settle();
    expect(lost.sort()).toEqual(['1 lost 2', '2 lost 1']);
  });
});

describe('a half-open connection', () => {
  it('is detected by its silence on both sides, and opened again', async () => {
    const { clock, pairs, at, dials, lost } = cluster([member(1), member(2)]);
    await at(1).ask(nodeId(2), vote, BALLOT, 1_000);
    pairs[0]!.mute();
    const open = why(at(1).ask(nodeId(2), vote, BALLOT, 60_000));
    for (let passedMs = 0; passedMs < 2 * PEER_SILENCE_MS_MAX; passedMs += 500) {
      clock.advance(500);
      await settle();
    }
    expect(await open).toContain('node 2 has sent nothing for 10000 ms');
    expect(lost.sort()).toEqual(['1 lost 2', '2 lost 1']);
    expect((await at(1).ask(nodeId(2), vote, BALLOT, 1_000)).errorCode).toBe(1);
    expect(dials()).toBe(2);
  });

  it('is distinguished from an idle connection, whose peer answers pings', async () => {
    const { clock, at, dials } = cluster([member(1), member(2)]);
    await at(1).ask(nodeId(2), vote, BALLOT, 1_000);
    for (let passedMs = 0; passedMs < 6 * PEER_SILENCE_MS_MAX; passedMs += 500) {
      clock.advance(500);
      await settle();
    }
    expect(at(1).states()).toEqual([{ nodeId: 2, state: 'up', reason: null }]);
    expect(dials()).toBe(1);
  });
});
