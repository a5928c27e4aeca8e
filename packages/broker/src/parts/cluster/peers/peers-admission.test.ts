/**
 * A broker that runs in a web page presents a token when it connects to a broker on a server. These tests check how the
 * server admits such a connection. In particular, the server must send nothing until it has accepted the token.
 */
import type { Connection } from '@odradek/ports';
import { ManualClock } from '@odradek/ports/testing';
import { encode, nodeId, voteRequest, voteResponse, type Uuid } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { collectingLogger } from '../../../testing/collecting-logger.ts';
import { connectionPair } from '../../../testing/connection-pair.ts';
import { seededRandom } from '../../../testing/test-broker.ts';
import { settle } from '../../../testing/turns.ts';
import { encodeHello, type Hello } from './hello.ts';
import { Peers } from './peers.ts';
import type { AdmitPeer, Admission } from '../../../membership/peer-requests.ts';

const vote = { request: voteRequest, response: voteResponse, version: 2 };
const BALLOT = { clusterId: 'c', voterId: 2, topics: [] };
const SESSION_MS = 5_000;

const helloOf = (id: number): Hello => ({
  nodeId: nodeId(id),
  clusterId: 'c',
  directoryId: String(id).repeat(32) as Uuid,
});

const pageAndServer = (admit: AdmitPeer) => {
  const clock = new ManualClock();
  const logger = collectingLogger();
  const asked: (string | undefined)[] = [];
  const shared = {
    clock,
    logger,
    random: seededRandom(1),
    answer: () => encode(voteResponse, 2, { errorCode: 0, topics: [] }),
  };
  const server = new Peers({
    ...shared,
    self: () => helloOf(1),
    address: () => undefined,
    dial: () => Promise.reject(new Error('a server cannot connect to a page')),
  });
  const page = new Peers({
    ...shared,
    self: () => helloOf(4),
    address: () => ({ host: 'server', port: 1 }),
    newToken: async (refused) => `token ${asked.push(refused)}`,
    dial(): Promise<Connection> {
      const { ends } = connectionPair();
      server.accept(ends[1], admit);
      return Promise.resolve(ends[0]);
    },
  });
  return { clock, logger, server, page, asked };
};

describe('a member with a token', () => {
  it('gets answers, and connects with a new token when the old one has ended', async () => {
    const seen: (string | undefined)[] = [];
    const { page, clock, asked } = pageAndServer(async (token) => {
      seen.push(token);
      return { isAdmitted: true, sessionMs: SESSION_MS };
    });
    expect((await page.ask(nodeId(1), vote, BALLOT, 1_000)).errorCode).toBe(0);
    clock.advance(SESSION_MS);
    await settle();
    expect(page.states()).toMatchObject([{ reason: 'the token of node 4 has ended' }]);
    expect((await page.ask(nodeId(1), vote, BALLOT, 1_000)).errorCode).toBe(0);
    expect(seen).toEqual(['token 1', 'token 2']);
    expect(asked).toEqual([undefined, undefined]);
  });

  it('gets no answer after the end of its session, even before the timer has fired', async () => {
    let hasEnded = false;
    const { page } = pageAndServer(async () => ({
      isAdmitted: true,
      sessionMs: SESSION_MS,
      hasEnded: () => hasEnded,
    }));
    await page.ask(nodeId(1), vote, BALLOT, 1_000);
    hasEnded = true;
    await expect(page.ask(nodeId(1), vote, BALLOT, 1_000)).rejects.toThrow('has ended');
  });

  it('loses its connection with its right', async () => {
    const listeners = new Set<(reason: string) => void>();
    const { page } = pageAndServer(async () => ({
      isAdmitted: true,
      sessionMs: SESSION_MS,
      onWithdrawn(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
    }));
    await page.ask(nodeId(1), vote, BALLOT, 1_000);
    for (const listener of listeners) listener('no right any more');
    await settle();
    expect(page.states()).toMatchObject([{ reason: 'no right any more' }]);
    expect(listeners.size).toBe(0);
  });

  it('learns why it was refused, and reports the refused token when it asks for the next one', async () => {
    const admission: Admission = { isAdmitted: false, reason: 'not you' };
    const { page, clock, asked, logger } = pageAndServer(async () => admission);
    await expect(page.ask(nodeId(1), vote, BALLOT, 1_000)).rejects.toThrow('not you');
    expect(page.refused(0)).toEqual([{ nodeId: 1, reason: 'not you' }]);
    clock.advance(2_000);
    await settle();
    await expect(page.ask(nodeId(1), vote, BALLOT, 1_000)).rejects.toThrow('not you');
    expect(asked).toEqual([undefined, 'token 1']);
    expect(logger.lines.join()).not.toContain('token 1');
  });
});

describe('a server that checks a token', () => {
  const frame = (kind: number, body: Uint8Array): Uint8Array => {
    const bytes = new Uint8Array(5 + body.length);
    new DataView(bytes.buffer).setInt32(0, 1 + body.length);
    bytes[4] = kind;
    bytes.set(body, 5);
    return bytes;
  };
  const connect = (server: Peers, admit: AdmitPeer) => {
    const { ends } = connectionPair();
    const seen = { kinds: [] as number[], isClosed: false };
    server.accept(ends[1], admit);
    ends[0].start({
      // Every frame arrives in two chunks: its length with its kind, and its body.
      onBytes: (bytes) => void seen.kinds.push(bytes.length >= 5 ? bytes[4]! : -1),
      onDrain() {},
      onClose: () => (seen.isClosed = true),
    });
    return { connection: ends[0], seen };
  };
  const undecided: AdmitPeer = () => new Promise(() => {});

  it('sends nothing before the decision, and ends connections that do not wait for it', async () => {
    const { server } = pageAndServer(undecided);
    const { connection, seen } = connect(server, undecided);
    connection.send([frame(0, encodeHello(helloOf(4), 'a'))]);
    await settle();
    expect(seen).toEqual({ kinds: [], isClosed: false });
    connection.send([frame(1, new Uint8Array(8))]);
    await settle();
    expect(seen.isClosed).toBe(true);
  });

  it('limits the connections without an accepted token, and still accepts brokers', async () => {
    const { server } = pageAndServer(undecided);
    const all = Array.from({ length: 101 }, () => connect(server, undecided));
    await settle();
    expect(all.filter(({ seen }) => seen.isClosed)).toHaveLength(1);
    const { ends } = connectionPair();
    let isClosed = false;
    server.accept(ends[1]);
    ends[0].start({ onBytes() {}, onDrain() {}, onClose: () => (isClosed = true) });
    await settle();
    expect(isClosed).toBe(false);
  });
});
