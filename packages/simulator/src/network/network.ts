/**
 * Simulates the network: machines and the links between them. Each link carries one direction of traffic, and has its
 * own latency, jitter and loss rate. Injected faults can cut a link.
 */
import {
  TransportError,
  type AbortSignalLike,
  type Connection,
  type Dial,
  type Endpoint,
  type Listener,
} from '@odradek/ports';
import type { SeededRandom } from '../seeded-random.ts';
import type { Process } from '../time/process.ts';
import type { Scheduler } from '../time/scheduler.ts';
import { StreamEnd, type Segment, type StreamNetwork } from './connection.ts';

export interface Link {
  latencyMs: number;
  jitterMs: number;
  /** The probability that a transmission is lost. A retransmission may be lost again. */
  lossRate: number;
  /** The number of faults that cut this link. The link works again when all of them have ended. */
  cuts: number;
}

interface Listening {
  readonly process: Process;
  readonly onConnection: (connection: Connection) => void;
}

const LATENCY_MS = 0.2;
const JITTER_MS = 0.2;
/** The minimum of TCP's retransmission timeout (RFC 6298) in Linux. The timeout doubles with each loss. */
const RETRANSMIT_MS = 200;
const LOSSES_MAX = 6;
/** After this time without an acknowledgement an end closes its connection. */
const ACKNOWLEDGEMENT_TIMEOUT_MS = [15_000, 90_000] as const;
const CONNECT_TIMEOUT_MS = 10_000;
const CONNECT_RETRY_MS = 1_000;
/** One of this many arrivals is split in two. */
const SPLIT_ONE_IN = 24;
const EPHEMERAL_PORT_FIRST = 32_768;

/**
 * Segments that are in flight when a link is cut still arrive. Later segments wait at the sender. When the link is
 * restored, the sender sends them again, with TCP's delay. If the link is not restored in time, the sender closes the
 * connection.
 *
 * When a process is killed, its machine resets its connections. A machine without power sends no resets until it runs
 * again.
 */
export class Network implements StreamNetwork {
  readonly #scheduler: Scheduler;
  readonly #randomness: SeededRandom;
  readonly #links = new Map<string, Map<string, Link>>();
  readonly #listening = new Map<string, Listening>();
  readonly #machinesDown = new Set<string>();
  /** Ends with held segments. */
  readonly #stalled = new Set<StreamEnd>();
  readonly #ends = new Map<Process, Set<StreamEnd>>();
  #nextPort = EPHEMERAL_PORT_FIRST;
  readonly counters = { segments: 0, lost: 0, held: 0, resets: 0 };

  constructor(scheduler: Scheduler, randomness: SeededRandom) {
    this.#scheduler = scheduler;
    this.#randomness = randomness;
  }

  link(from: string, to: string): Link {
    let links = this.#links.get(from);
    if (links === undefined) this.#links.set(from, (links = new Map()));
    let link = links.get(to);
    if (link === undefined) {
      link = { latencyMs: LATENCY_MS, jitterMs: JITTER_MS, lossRate: 0, cuts: 0 };
      links.set(to, link);
    }
    return link;
  }

  /** Cuts these links until the returned function is called. */
  cut(directions: readonly (readonly [from: string, to: string])[]): () => void {
    const links = directions.map(([from, to]) => this.link(from, to));
    for (const link of links) link.cuts += 1;
    return () => {
      for (const link of links) link.cuts -= 1;
      this.#resendHeld();
    };
  }

  /** Resets all connections between two machines, at both ends. */
  reset(one: string, other: string): void {
    for (const ends of this.#ends.values()) {
      for (const end of [...ends]) {
        const { machine } = end.process;
        const peer = end.peer.process.machine;
        if ((machine !== one || peer !== other) && (machine !== other || peer !== one)) continue;
        this.counters.resets += 1;
        end.finish(new TransportError(`the connection to ${end.remoteAddress} was reset`));
      }
    }
  }

  powerOff(machine: string): void {
    this.#machinesDown.add(machine);
  }

  powerOn(machine: string): void {
    this.#machinesDown.delete(machine);
    this.#resendHeld();
  }

  listen(
    process: Process,
    { host, port }: Endpoint,
    onConnection: (connection: Connection) => void,
  ): Listener {
    const key = `${host}:${port}`;
    if (this.#listening.get(key)?.process.isAlive === true)
      throw new TransportError(`${key} is already in use`);
    this.#listening.set(key, { process, onConnection });
    const stop = (): void => {
      if (this.#listening.get(key)?.process === process) this.#listening.delete(key);
    };
    process.onEnd(stop);
    return {
      address: { host, port },
      close: async () => stop(),
    };
  }

  /** Lets a process open connections. */
  dialFrom(process: Process): Dial {
    return (endpoint, signal) => this.#dial(process, endpoint, signal);
  }

  #dial(process: Process, endpoint: Endpoint, signal?: AbortSignalLike): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const address = `${endpoint.host}:${endpoint.port}`;
      const deadlineMs = this.#scheduler.nowMs + CONNECT_TIMEOUT_MS;
      let isOver = false;
      const refuse = (why: string): void => {
        if (isOver) return;
        isOver = true;
        reject(new TransportError(`${address} ${why}`));
      };
      signal?.addEventListener('abort', () => refuse('was cancelled'));
      const there = this.link(process.machine, endpoint.host);
      const back = this.link(endpoint.host, process.machine);
      const attempt = (): void => {
        if (isOver || !process.isAlive) return;
        if (there.cuts > 0 || back.cuts > 0 || this.#machinesDown.has(endpoint.host)) {
          if (this.#scheduler.nowMs + CONNECT_RETRY_MS >= deadlineMs) refuse('does not answer');
          else this.later(process, 'retry connect', CONNECT_RETRY_MS, attempt);
          return;
        }
        this.#scheduler.after(this.#delayOf(there), undefined, 'connect', () => {
          const backMs = this.#delayOf(back);
          const listening = this.#listening.get(address);
          if (listening === undefined || !listening.process.isAlive) {
            this.later(process, 'refused', backMs, () => refuse('refuses connections'));
            return;
          }
          if (isOver || !process.isAlive) return;
          const near = new StreamEnd(this, process, address);
          const far = new StreamEnd(
            this,
            listening.process,
            `${process.machine}:${this.#nextPort++}`,
          );
          near.peer = far;
          far.peer = near;
          this.#remember(near);
          this.#remember(far);
          this.soon(listening.process, 'accept', () => listening.onConnection(far));
          this.later(process, 'connected', backMs, () => {
            if (isOver) {
              near.destroy();
              return;
            }
            isOver = true;
            resolve(near);
          });
        });
      };
      attempt();
    });
  }

  // The following methods are for the ends of streams.

  transmit(end: StreamEnd, segment: Segment): void {
    const link = this.link(end.process.machine, end.peer.process.machine);
    if (end.held.length > 0 || link.cuts > 0) this.#holdBack(end, segment);
    else this.#send(end, segment, link, 0);
  }

  soon(process: Process, kind: string, run: () => void): void {
    this.#scheduler.after(0, process, kind, run);
  }

  later(process: Process, kind: string, delayMs: number, run: () => void): void {
    this.#scheduler.after(delayMs, process, kind, run);
  }

  forget(end: StreamEnd): void {
    this.#stalled.delete(end);
    if (end.acknowledgementTimeout !== undefined)
      this.#scheduler.cancel(end.acknowledgementTimeout);
    end.acknowledgementTimeout = undefined;
    const ends = this.#ends.get(end.process);
    ends?.delete(end);
    if (ends?.size === 0) this.#ends.delete(end.process);
  }

  split(bytes: Uint8Array, deliver: (piece: Uint8Array) => void): void {
    if (bytes.length < 2 || this.#randomness.below(SPLIT_ONE_IN) > 0) return deliver(bytes);
    const at = 1 + this.#randomness.below(bytes.length - 1);
    deliver(bytes.slice(0, at));
    deliver(bytes.slice(at));
  }

  #remember(end: StreamEnd): void {
    let ends = this.#ends.get(end.process);
    if (ends === undefined) {
      this.#ends.set(end.process, (ends = new Set()));
      end.process.onEnd(() => this.#processEnded(end.process));
    }
    ends.add(end);
  }

  /** The machine resets the other ends, if it has power and can reach them. */
  #processEnded(process: Process): void {
    const ends = [...(this.#ends.get(process) ?? [])];
    this.#ends.delete(process);
    for (const end of ends) {
      this.#stalled.delete(end);
      end.held = [];
      if (this.#machinesDown.has(process.machine)) continue;
      this.#resetByMachine(end.peer, process.machine);
    }
  }

  #resetByMachine(end: StreamEnd, machine: string): void {
    const link = this.link(machine, end.process.machine);
    if (link.cuts > 0 || end.isClosed) return;
    this.counters.resets += 1;
    this.#scheduler.after(this.#delayOf(link), undefined, 'reset', () =>
      end.finish(new TransportError(`${end.remoteAddress} reset the connection`)),
    );
  }

  #holdBack(end: StreamEnd, segment: Segment): void {
    this.counters.held += 1;
    end.held.push(segment);
    this.#stalled.add(end);
    end.acknowledgementTimeout ??= this.#scheduler.after(
      this.#randomness.between(...ACKNOWLEDGEMENT_TIMEOUT_MS),
      end.process,
      'acknowledgement timeout',
      () =>
        end.finish(new TransportError(`${end.remoteAddress} does not acknowledge the sent bytes`)),
    );
  }

  #send(end: StreamEnd, segment: Segment, link: Link, extraMs: number): void {
    const { nowMs } = this.#scheduler;
    const atMs = Math.max(end.lastArrivalMs, nowMs + extraMs + this.#delayOf(link));
    end.lastArrivalMs = atMs;
    this.#scheduler.at(atMs, undefined, 'arrive', () => this.#arrive(end, segment));
  }

  #arrive(from: StreamEnd, segment: Segment): void {
    this.counters.segments += 1;
    const to = from.peer;
    const { trace } = this.#scheduler;
    trace.mix(to.process.id);
    if (segment.bytes !== undefined) trace.mixBytes(segment.bytes);
    if (this.#machinesDown.has(to.process.machine)) {
      if (!from.isClosed) this.#holdBack(from, segment);
    } else if (!to.process.isAlive) this.#resetByMachine(from, to.process.machine);
    else if (!to.isClosed) to.receive(segment);
  }

  /** Sends held segments again if their link and machine are available. */
  #resendHeld(): void {
    for (const end of [...this.#stalled]) {
      const link = this.link(end.process.machine, end.peer.process.machine);
      if (link.cuts > 0 || this.#machinesDown.has(end.peer.process.machine)) continue;
      this.#stalled.delete(end);
      if (end.acknowledgementTimeout !== undefined)
        this.#scheduler.cancel(end.acknowledgementTimeout);
      end.acknowledgementTimeout = undefined;
      const { held } = end;
      end.held = [];
      const retransmitMs = this.#randomness.between(0, RETRANSMIT_MS * 8);
      for (const segment of held) this.#send(end, segment, link, retransmitMs);
    }
  }

  #delayOf(link: Link): number {
    let delayMs = link.latencyMs + this.#randomness.fraction() * link.jitterMs;
    if (link.lossRate > 0) {
      for (
        let losses = 0;
        losses < LOSSES_MAX && this.#randomness.happens(link.lossRate);
        losses += 1
      ) {
        this.counters.lost += 1;
        delayMs += RETRANSMIT_MS * 2 ** losses;
      }
    }
    return delayMs;
  }
}
