/**
 * Simulates the network of a metadata quorum. The network loses, delays and duplicates messages. A test can cut the
 * link between two members, in one direction or in both.
 */
import type { NodeId } from '@odradek/protocol';
import { partitionOf } from '../member/messages.ts';
import type { QuorumPeers } from '../member/peers.ts';
import type { QuorumMember } from '../member/quorum-member.ts';
import type { SimulatedMember } from './simulated-member.ts';
import type { VirtualTime } from './virtual-time.ts';
import { overTheWire } from './wire.ts';

export interface SimulatedNetworkOptions {
  readonly duplicatePercent?: number;
  readonly delayMsMax?: number;
  /** Encodes every message in Kafka's wire format, in its latest version. */
  readonly wire?: boolean;
}

/** The part of a simulated quorum that its network needs. */
export interface NetworkHost {
  readonly members: readonly SimulatedMember[];
  readonly time: VirtualTime;
  draw(below: number): number;
  happens(percent: number): boolean;
  note(event: string): void;
  /** Called when a member answers that it has granted a vote. */
  voteGranted(voterId: NodeId, epoch: number, candidateId: number): void;
}

type Handle = (member: QuorumMember) => Promise<unknown>;

interface Request {
  readonly from: SimulatedMember;
  /** The process of `from` that has sent the request. */
  readonly run: number;
  readonly to: SimulatedMember;
  readonly handle: Handle;
  readonly resolve: (response: unknown) => void;
  readonly reject: (error: Error) => void;
}

/**
 * A message arrives completely or not at all. A process that has ended refuses requests at once. A sender does not
 * notice that a link is cut. A response reaches only the process that has sent the request, not a later process of the
 * same node.
 */
export class SimulatedNetwork {
  lossPercent = 0;
  readonly #host: NetworkHost;
  readonly #options: SimulatedNetworkOptions;
  /** Cut links, as `<from>><to>`. */
  readonly #cut = new Set<string>();

  constructor(host: NetworkHost, options: SimulatedNetworkOptions) {
    this.#host = host;
    this.#options = options;
  }

  /** Cuts the link in one direction: messages from `from` no longer reach `to`. */
  cut(from: SimulatedMember, to: SimulatedMember): void {
    this.#cut.add(`${from.id}>${to.id}`);
  }

  isolate(it: SimulatedMember): void {
    this.#host.note(`${it.id} is isolated`);
    for (const other of this.#host.members) {
      this.cut(it, other);
      this.cut(other, it);
    }
  }

  /** Cuts all links between these members and the others. */
  split(group: readonly SimulatedMember[]): void {
    this.#host.note(`${group.map((it) => it.id).join()} are separated from the others`);
    for (const a of group)
      for (const b of this.#host.members.filter((it) => !group.includes(it))) {
        this.cut(a, b);
        this.cut(b, a);
      }
  }

  heal(): void {
    if (this.#cut.size > 0) this.#host.note('all links work again');
    this.#cut.clear();
  }

  reaches(from: SimulatedMember, to: SimulatedMember): boolean {
    return !this.#cut.has(`${from.id}>${to.id}`);
  }

  /** Returns the connections of a process to the other members. */
  peersOf(from: SimulatedMember, run: number): QuorumPeers {
    const send = <T>(toId: NodeId, handle: Handle): Promise<T> =>
      new Promise<T>((resolve, reject) => {
        const to = this.#host.members.find((it) => it.id === toId);
        if (to === undefined) return reject(new Error(`there is no node ${toId}`));
        this.#send({ from, run, to, handle, resolve: resolve as never, reject });
      });
    const peers: QuorumPeers = {
      vote: async (to, request) => {
        const response = await send<Awaited<ReturnType<QuorumMember['answerVote']>>>(to, (it) =>
          it.answerVote(request).then((given) => {
            const requested = partitionOf(request)!;
            if (partitionOf(given)?.voteGranted === true && !requested.preVote)
              this.#host.voteGranted(to, requested.replicaEpoch, requested.replicaId);
            return given;
          }),
        );
        return response;
      },
      beginQuorumEpoch: (to, request) => send(to, (it) => it.answerBeginQuorumEpoch(request)),
      endQuorumEpoch: (to, request) => send(to, (it) => it.answerEndQuorumEpoch(request)),
      fetch: (to, request) => send(to, (it) => it.answerFetch(request)),
      fetchSnapshot: (to, request) => send(to, (it) => it.answerFetchSnapshot(request)),
    };
    return this.#options.wire === true ? overTheWire(peers) : peers;
  }

  #send(request: Request): void {
    const { from, to } = request;
    const copies = this.#host.happens(this.#options.duplicatePercent ?? 0) ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      if (this.#isLost(from, to)) continue;
      this.#host.time.after(this.#delayMs(), () => {
        if (this.reaches(from, to)) this.#deliver(request);
      });
    }
  }

  #deliver(request: Request): void {
    const { to, handle, resolve, reject } = request;
    const { run, member } = to;
    if (!to.isUp || member === undefined) {
      this.#respond(request, () => reject(new Error(`node ${to.id} refuses the connection`)));
      return;
    }
    // A killed process closes its connections. A node without power sends nothing.
    const refuse = (): void =>
      this.#respond(request, () => reject(new Error(`node ${to.id} has closed the connection`)));
    to.requests.add(refuse);
    handle(member).then(
      (response) => {
        to.requests.delete(refuse);
        if (to.isUp && to.run === run) this.#respond(request, () => resolve(response));
      },
      (error: Error) => {
        to.requests.delete(refuse);
        this.#respond(request, () => reject(error));
      },
    );
  }

  #respond({ from, run, to }: Request, deliver: () => void): void {
    if (this.#isLost(to, from)) return;
    this.#host.time.after(this.#delayMs(), () => {
      if (from.isUp && from.run === run && this.reaches(to, from)) deliver();
    });
  }

  #isLost(from: SimulatedMember, to: SimulatedMember): boolean {
    return !this.reaches(from, to) || this.#host.happens(this.lossPercent);
  }

  #delayMs(): number {
    return 0.5 + this.#host.draw(1000 * (this.#options.delayMsMax ?? 5)) / 1000;
  }
}
