/**
 * Runs the controller on this broker while the broker leads the metadata quorum, as in KRaft. While it is active, the
 * controller fences brokers that send no heartbeat within the session timeout. In a new cluster, it first creates the
 * cluster id and the initial metadata.
 */
import type { Clock, Logger, TimerHandle } from '@odradek/ports';
import type { NodeId } from '@odradek/protocol';
import type { QuorumMember } from '@odradek/quorum';
import type { ClusterController } from './controller/cluster-controller.ts';
import type { MetadataImage } from '../../metadata/image.ts';

/** The shortest interval between two checks of the sessions. It delays the fencing of a broker by this time at most. */
const FENCING_INTERVAL_MS_MIN = 50;
/**
 * If a check is late by this time, the process was suspended, and heartbeats that arrived meanwhile still have to be
 * handled.
 */
const SUSPENSION_MS_MIN = 200;
/** How often a new leader of the quorum is checked until it has applied its log. */
const ACTIVATION_INTERVAL_MS = 5;
/**
 * How often replicas are asked for the state of their logs when no replica is certain to have every committed record.
 */
const UNCLEAN_RECOVERY_INTERVAL_MS = 250;
/** The longest interval between two checks: brokers may have registered meanwhile. */
const IDLE_INTERVAL_MS = 1_000;

export interface ActiveControllerOptions {
  readonly quorum: QuorumMember;
  readonly image: MetadataImage;
  readonly controller: ClusterController;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called for the first leader of a new cluster. Creates the cluster id and the root nodes. */
  readonly formatCluster: () => Promise<void>;
  readonly onActive?: () => void;
  /** Brokers without a connection to this one. They have less time to send a heartbeat. */
  readonly unreachable: () => readonly NodeId[];
}

export class ActiveController {
  readonly #options: ActiveControllerOptions;
  readonly #unsubscribe: () => void;
  /** The quorum epoch in which this member is the controller. */
  #epoch: number | undefined;
  #timer: TimerHandle | undefined;
  #lastUncleanRecoveryMs = -Infinity;
  #wasSuspended = false;
  #isStopped = false;

  constructor(options: ActiveControllerOptions) {
    this.#options = options;
    this.#unsubscribe = options.quorum.subscribe(() => this.#followQuorum());
    this.#followQuorum();
  }

  get isActive(): boolean {
    return this.#epoch !== undefined;
  }

  /** Call this when the last connection to a broker breaks: the broker has a short time left to send a heartbeat. */
  linkLost(nodeId: NodeId): void {
    if (!this.isActive) return;
    this.#options.controller.heartbeats.linkLost(nodeId);
    this.#arm();
  }

  stop(): void {
    this.#isStopped = true;
    this.#unsubscribe();
    this.#disarm();
    this.#epoch = undefined;
  }

  #followQuorum(): void {
    const { role, epoch } = this.#options.quorum.snapshot;
    if (this.#isStopped || role !== 'leader') {
      this.#epoch = undefined;
      this.#disarm();
      return;
    }
    if (this.#epoch === epoch) return;
    // A member becomes the leader before it has applied its log to the tree.
    if (!this.#options.quorum.acceptsProposals) {
      this.#disarm();
      this.#timer = this.#options.clock.setTimeout(
        () => this.#followQuorum(),
        ACTIVATION_INTERVAL_MS,
      );
      return;
    }
    this.#epoch = epoch;
    void this.#activate(epoch);
  }

  async #activate(epoch: number): Promise<void> {
    const { image, controller, logger, formatCluster, unreachable } = this.#options;
    logger.info('this broker is the controller', { epoch });
    try {
      if (image.clusterId === '') await formatCluster();
    } catch (error) {
      logger.error('the cluster could not be formatted', { error });
      if (this.#epoch === epoch) this.#epoch = undefined;
      return;
    }
    if (this.#epoch !== epoch) return;
    // A new controller restarts the session timeouts of all brokers.
    controller.begin();
    // A broker that has no connection at the takeover is treated like one whose connection has just broken.
    for (const nodeId of unreachable()) controller.heartbeats.linkLost(nodeId);
    this.#arm();
    this.#options.onActive?.();
  }

  #arm(): void {
    this.#disarm();
    if (!this.isActive) return;
    const { clock, controller, image } = this.#options;
    const nextMs = controller.heartbeats.nextDeadlineMs(image);
    const waitMs = Math.max(
      FENCING_INTERVAL_MS_MIN,
      Math.min(IDLE_INTERVAL_MS, nextMs - clock.monotonicMs()),
    );
    const dueMs = clock.monotonicMs() + waitMs;
    this.#timer = clock.setTimeout(
      () => void this.#checkSessions(clock.monotonicMs() - dueMs),
      waitMs,
    );
  }

  async #checkSessions(lateMs: number): Promise<void> {
    // Sessions are not extended twice in a row: a process that is always late has to fence brokers, too.
    this.#wasSuspended = !this.#wasSuspended && lateMs >= SUSPENSION_MS_MIN;
    if (this.#wasSuspended) this.#options.controller.heartbeats.extendAfterSuspension();
    await this.#fence();
    this.#runUncleanRecovery();
    this.#arm();
  }

  #runUncleanRecovery(): void {
    const { controller, clock, logger } = this.#options;
    const nowMs = clock.monotonicMs();
    if (!this.isActive || nowMs - this.#lastUncleanRecoveryMs < UNCLEAN_RECOVERY_INTERVAL_MS)
      return;
    this.#lastUncleanRecoveryMs = nowMs;
    controller.runUncleanRecovery().catch((error: unknown) => {
      logger.error(
        'the election of leaders by the state of replica logs failed and will be tried again',
        { error },
      );
    });
  }

  async #fence(): Promise<void> {
    const { controller, logger, clock, image } = this.#options;
    try {
      if (controller.heartbeats.nextDeadlineMs(image) <= clock.monotonicMs()) {
        const noticedMs = clock.monotonicMs();
        const fenced = await controller.fenceSilent();
        // A majority of the voters has now stored the new leaders, and this broker has applied them.
        const tookMs = Math.round(clock.monotonicMs() - noticedMs);
        for (const nodeId of fenced)
          logger.warn('a broker sent no heartbeats and is fenced', { nodeId, tookMs });
      }
    } catch (error) {
      logger.error('fencing failed and will be tried again', { error });
    }
  }

  #disarm(): void {
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
