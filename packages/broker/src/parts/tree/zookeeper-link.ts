/**
 * Each broker can run an embedded server for ZooKeeper clients. `ZooKeeperLink` carries requests from this broker's
 * embedded server to the one on the broker that leads the metadata quorum.
 */
import { bytes, message } from '@odradek/protocol/schema';
import { QuorumError } from '@odradek/quorum';
import { LEADER_TIMEOUT_MS } from './limits.ts';
import { PeerError, type LeaderProxy } from '../../membership/peer-requests.ts';

const KEY = 20_001;
const body = () => ({ bytes: bytes() });

/** The brokers only carry the bytes. The package `zookeeper` defines their content. */
export const CALL_ZOOKEEPER_LEADER = {
  request: message(
    { key: KEY, name: 'CallZooKeeperLeaderRequest', versions: [0, 0], flexible: 0 },
    body,
  ),
  response: message(
    { key: KEY, name: 'CallZooKeeperLeaderResponse', versions: [0, 0], flexible: 0 },
    body,
  ),
  version: 0,
};

export class ZooKeeperLink {
  /**
   * The embedded server. The broker does not create it: the program that starts the broker does, and sets this field.
   * Undefined unless this broker serves ZooKeeper's clients.
   */
  server: { answerMember(request: Uint8Array): Promise<Uint8Array> } | undefined;
  readonly #leader: LeaderProxy | undefined;

  /** A standalone broker has no `leader`. */
  constructor(leader: LeaderProxy | undefined) {
    this.#leader = leader;
  }

  async askLeader(bytes: Uint8Array): Promise<Uint8Array> {
    if (this.#leader === undefined) throw new PeerError('the metadata quorum has no leader');
    return (await this.#leader.ask(CALL_ZOOKEEPER_LEADER, { bytes }, LEADER_TIMEOUT_MS)).bytes;
  }

  async answer(bytes: Uint8Array): Promise<Uint8Array> {
    if (this.server === undefined)
      throw new PeerError(
        "the leader does not serve ZooKeeper's clients. If this lasts, set zookeeper.port on all voters",
      );
    try {
      return await this.server.answerMember(bytes);
    } catch (error) {
      // The leadership can end at any time. That is no fault of this broker.
      throw error instanceof QuorumError ? new PeerError(error.message) : error;
    }
  }
}
