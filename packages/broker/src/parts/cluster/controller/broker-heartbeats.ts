/**
 * Tracks the brokers' heartbeats on the active controller. A heartbeat extends a broker's session, and reports how far
 * the broker has applied the metadata log. Session deadlines use a monotonic clock, so a change of the system time does
 * not end any session.
 */
import type { Clock } from '@odradek/ports';
import type { NodeId, Offset } from '@odradek/protocol';
import type { MetadataImage } from '../../../metadata/image.ts';

export interface HeartbeatTimes {
  /** `broker.session.timeout.ms` */
  readonly sessionTimeoutMs: number;
  /** The time that a broker has left after its connection broke, unless its session ends earlier. */
  readonly linkLossTimeoutMs: number;
}

interface Session {
  deadlineMs: number;
  /** Whether this controller has received a heartbeat or the registration. */
  hasHeartbeat: boolean;
  /** The offset of the broker's registration in the metadata log. */
  registeredAt: number;
  /** The offset up to which the broker has applied the metadata log. */
  metadataOffset: number;
  /** For a broker that is about to stop, the offset at which its leaderships were moved. */
  shutdownAt: number | null;
}

export class BrokerHeartbeats {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #times: () => HeartbeatTimes;
  readonly #sessions = new Map<NodeId, Session>();

  constructor(clock: Pick<Clock, 'monotonicMs'>, times: () => HeartbeatTimes) {
    this.#clock = clock;
    this.#times = times;
  }

  /**
   * Starts the sessions for a controller that has just become active. It does not know which heartbeats its predecessor
   * received, so every unfenced broker gets a full session timeout to send one. A fenced broker may have registered
   * with the previous controller and wait to be unfenced. It counts as alive from its next heartbeat on.
   */
  begin(image: MetadataImage, metadataOffset: Offset): void {
    this.#sessions.clear();
    for (const { nodeId, fenced } of image.brokers.values()) {
      this.registered(nodeId, metadataOffset);
      const session = this.#sessions.get(nodeId)!;
      session.hasHeartbeat = false;
      if (fenced) session.deadlineMs = -Infinity;
    }
  }

  registered(node: NodeId, registeredAt: Offset): void {
    this.#sessions.set(node, {
      deadlineMs: this.#clock.monotonicMs() + this.#times().sessionTimeoutMs,
      hasHeartbeat: true,
      registeredAt,
      metadataOffset: -1,
      shutdownAt: null,
    });
  }

  received(node: NodeId, metadataOffset: number): void {
    const session = this.#sessions.get(node);
    if (session === undefined) return;
    session.deadlineMs = this.#clock.monotonicMs() + this.#times().sessionTimeoutMs;
    session.hasHeartbeat = true;
    session.metadataOffset = Math.max(session.metadataOffset, metadataOffset);
  }

  /**
   * Call this when the connection to a broker breaks. The broker may still be running, so it has a short time left to
   * send a heartbeat over another connection.
   */
  linkLost(node: NodeId): void {
    const session = this.#sessions.get(node);
    if (session === undefined) return;
    const soonMs = this.#clock.monotonicMs() + this.#times().linkLossTimeoutMs;
    session.deadlineMs = Math.min(session.deadlineMs, soonMs);
  }

  /**
   * Call this when the process was suspended. The heartbeats of brokers that seem to be silent may still have to be
   * handled: these brokers get as much time as after a broken connection.
   */
  extendAfterSuspension(): void {
    const nowMs = this.#clock.monotonicMs();
    const soonMs = nowMs + this.#times().linkLossTimeoutMs;
    for (const session of this.#sessions.values()) {
      if (session.deadlineMs > -Infinity && session.deadlineMs <= nowMs)
        session.deadlineMs = soonMs;
    }
  }

  shutdownBegan(node: NodeId, at: Offset): void {
    const session = this.#sessions.get(node);
    if (session !== undefined) session.shutdownAt = at;
  }

  unregistered(node: NodeId): void {
    this.#sessions.delete(node);
  }

  isAlive(node: NodeId): boolean {
    const session = this.#sessions.get(node);
    return session !== undefined && session.deadlineMs > this.#clock.monotonicMs();
  }

  /**
   * Whether a new controller has started the session without any heartbeat. Such a session ends when a process
   * registers from the same storage. That process has locked the folder, so the earlier process is gone. Therefore a
   * cluster whose processes were all killed does not wait for the old sessions to end.
   */
  isAssumed(node: NodeId): boolean {
    return this.#sessions.get(node)?.hasHeartbeat === false;
  }

  /** Whether the broker has applied its own registration. */
  isCaughtUp(node: NodeId): boolean {
    const session = this.#sessions.get(node);
    // A new controller does not know the offset of the registration. It uses the end of the log at its own start
    // instead.
    return session !== undefined && session.metadataOffset >= session.registeredAt;
  }

  /** Whether all live brokers have applied the change that moved the leaderships of this broker. */
  isShutdownKnown(node: NodeId): boolean {
    const shutdownAt = this.#sessions.get(node)?.shutdownAt ?? null;
    if (shutdownAt === null) return true;
    for (const [other, session] of this.#sessions) {
      if (this.isAlive(other) && session.metadataOffset < shutdownAt) return false;
    }
    return true;
  }

  /** Brokers whose session has ended, and that are not fenced yet. */
  expired(image: MetadataImage): readonly NodeId[] {
    return [...image.brokers.values()]
      .filter((it) => !it.fenced && !this.isAlive(it.nodeId))
      .map((it) => it.nodeId);
  }

  /** The time when the next session ends if no heartbeat arrives. */
  nextDeadlineMs(image: MetadataImage): number {
    let next = Infinity;
    for (const [node, { deadlineMs }] of this.#sessions) {
      if (image.brokers.get(node)?.fenced === false) next = Math.min(next, deadlineMs);
    }
    return next;
  }
}
