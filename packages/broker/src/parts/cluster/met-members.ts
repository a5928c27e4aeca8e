/**
 * Remembers the software of the members to which this node is or was connected. Registrations do not tell it all:
 * controllers do not register, and a controller of version 0.1.0 does not store what a broker supports.
 */
import { message, type NodeId } from '@odradek/protocol';
import type { Software } from '../../metadata/nodes.ts';
import type { Hello } from './peers/hello.ts';
import type { PeerChannel } from './peers/peer-channel.ts';
import { EARLY_0_1_0, RELEASE_0_1_0 } from '../../features/software.ts';
import { PeerError, RequestRefusedError } from '../../membership/peer-requests.ts';

type Channel = Pick<PeerChannel, 'ask'>;

const MEMBERS_MAX = 10_000;
const PROBE_TIMEOUT_MS = 5_000;

/**
 * A member before 0.2.0 does not name its software in its hello. So it gets a request that does nothing: a version of
 * CallZooKeeperLeader that does not exist. The words of the refusal show whether the member knows the API, which is
 * newer than all features of `RELEASE_0_1_0`.
 */
const probeMessage = (name: string) =>
  message({ key: 20_001, name, versions: [999, 999], flexible: 0 }, () => ({}));
const PROBE = {
  request: /*@__PURE__*/ probeMessage('ProbeRequest'),
  response: /*@__PURE__*/ probeMessage('ProbeResponse'),
  version: 999,
};
const KNOWS_THE_API = 'members use version 0 of CallZooKeeperLeaderRequest';

export class MetMembers {
  readonly #onKnown: () => void;
  readonly #byNode = new Map<NodeId, Software>();
  /** For each connection whose hello names no software. */
  readonly #silent = new WeakMap<
    Hello,
    { channel: Channel; probe?: Promise<Software> | undefined }
  >();

  constructor(onKnown: () => void) {
    this.#onKnown = onKnown;
  }

  /** The software of the member's latest connection. */
  of(nodeId: NodeId): Software | undefined {
    return this.#byNode.get(nodeId);
  }

  connected(other: Hello, channel: Channel): void {
    if (other.software !== undefined) return this.#remember(other.nodeId, other.software);
    this.#silent.set(other, { channel });
    // After a failure, `identify` asks again.
    this.identify(other).catch(() => {});
  }

  /** The software at the other end of a connection. Rejects with PeerError if the member does not answer. */
  async identify(other: Hello): Promise<Software> {
    if (other.software !== undefined) return other.software;
    const silent = this.#silent.get(other);
    if (silent === undefined) throw new PeerError(`node ${other.nodeId} is not connected`);
    silent.probe ??= this.#probe(other.nodeId, silent.channel).catch((error: unknown) => {
      silent.probe = undefined;
      throw error;
    });
    return silent.probe;
  }

  async #probe(nodeId: NodeId, channel: Channel): Promise<Software> {
    let software = EARLY_0_1_0;
    try {
      await channel.ask(PROBE, {}, PROBE_TIMEOUT_MS);
    } catch (error) {
      if (!(error instanceof RequestRefusedError)) throw error;
      if (error.message.includes(KNOWS_THE_API)) software = RELEASE_0_1_0;
    }
    this.#remember(nodeId, software);
    return software;
  }

  #remember(nodeId: NodeId, software: Software): void {
    this.#byNode.delete(nodeId);
    this.#byNode.set(nodeId, software);
    if (this.#byNode.size > MEMBERS_MAX) this.#byNode.delete(this.#byNode.keys().next().value!);
    this.#onKnown();
  }
}
