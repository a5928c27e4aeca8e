/**
 * Manages this broker's membership in its cluster (KIP-631): registration, heartbeats to the controller, and the
 * controlled shutdown, in which other brokers take over the partitions that this one leads. If the controller no longer
 * recognizes this broker's epoch, the broker registers again.
 */
import type { Clock, Logger, TimerHandle } from '@odradek/ports';
import { ErrorCode, type NodeId, type Uuid } from '@odradek/protocol';
import type { ListenerAddress, Software } from '../../metadata/nodes.ts';
import { BROKER_HEARTBEAT, BROKER_REGISTRATION } from './controller-apis.ts';
import type { ControllerProxy } from './controller-proxy.ts';
import { PeerError } from '../../membership/peer-requests.ts';

/** How long a start waits for the registration. After that an operator has to start the broker again. */
const REGISTRATION_TIMEOUT_MS = 60_000;
/**
 * How long a broker waits for a taken node id, as a factor of `broker.session.timeout.ms`. After this time the session
 * of a killed process has ended. So if the id is still taken, another process is running.
 */
const DUPLICATE_TIMEOUT_FACTOR = 1.25;
/** The heartbeat interval of a broker that is fenced, is about to stop, or has got no valid response. */
const URGENT_INTERVAL_MS = 50;
/** How long the controlled shutdown may take. After that the broker stops without it. */
const SHUTDOWN_TIMEOUT_MS = 10_000;
/**
 * How often a stopping broker checks whether it reaches a majority of the voters. Without a majority there is no
 * controller that can complete the shutdown, so the broker stops at once.
 */
const SHUTDOWN_CHECK_MS = 200;
const PLAINTEXT = 0;

export interface MembershipOptions {
  readonly nodeId: NodeId;
  readonly clusterId: () => string;
  readonly directoryId: Uuid;
  /** Identifies this process. */
  readonly processId: Uuid;
  readonly rack: string | null;
  readonly software: Software;
  /** -1 unless the last stop was clean. */
  readonly previousBrokerEpoch: number;
  readonly proxy: ControllerProxy;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly heartbeatIntervalMs: () => number;
  readonly sessionTimeoutMs: () => number;
  /** The addresses of the broker that is registered with this node id, for messages. Undefined if there is none. */
  readonly registeredAddresses: () => string | undefined;
  /** Whether this broker cannot reach a majority of the voters. */
  readonly isWithoutMajority: () => boolean;
  /** Whether this broker cannot apply metadata changes, and therefore must not serve clients. */
  readonly isBehind: () => boolean;
  /** The offset up to which this broker has applied the metadata log. */
  readonly metadataOffset: () => number;
}

export class RegistrationError extends Error {
  override readonly name = 'RegistrationError';
}

export class Membership {
  readonly #options: MembershipOptions;
  #listeners: readonly ListenerAddress[] = [];
  #brokerEpoch = -1;
  #isFenced = true;
  #wantsFence = true;
  #wantsShutDown = false;
  #mayShutDown: (() => void) | undefined;
  #onUnfenced: (() => void) | undefined;
  #timer: TimerHandle | undefined;
  #isSending = false;
  /** The next heartbeat must follow at once. */
  #isUrgent = false;
  #isStopped = false;

  constructor(options: MembershipOptions) {
    this.#options = options;
  }

  /** -1 before the broker is registered. */
  get brokerEpoch(): number {
    return this.#brokerEpoch;
  }

  /**
   * Resolves when the broker is registered. The broker stays fenced until `serve`. Rejects with RegistrationError.
   */
  async register(listeners: readonly ListenerAddress[]): Promise<void> {
    this.#listeners = listeners;
    await this.#register(this.#options.previousBrokerEpoch);
    this.#scheduleHeartbeat(0);
  }

  /** Resolves when the broker is unfenced, so that clients may be sent to it, or when it stops. */
  async serve(): Promise<void> {
    this.#wantsFence = false;
    const unfenced = new Promise<void>((resolve) => (this.#onUnfenced = resolve));
    this.#scheduleHeartbeat(0);
    await unfenced;
  }

  /**
   * Sends a heartbeat at once, or as soon as the current one has ended. Call this when the broker has something to
   * report. Also call this when the connection to the controller breaks, because the controller soon fences a broker
   * that is silent after that.
   */
  heartbeatNow(): void {
    if (this.#brokerEpoch < 0) return;
    if (this.#isSending) this.#isUrgent = true;
    else this.#scheduleHeartbeat(0);
  }

  /**
   * Hands the leaderships over to other brokers. Also resolves after the timeout, and if this broker cannot reach a
   * majority of the voters.
   */
  async leave(): Promise<void> {
    if (this.#brokerEpoch < 0 || this.#isStopped) return;
    const { clock, logger, isWithoutMajority } = this.#options;
    this.#wantsShutDown = true;
    const endMs = clock.monotonicMs() + SHUTDOWN_TIMEOUT_MS;
    await new Promise<void>((resolve) => {
      let timer: TimerHandle;
      const check = (): void => {
        // This is the usual case when a whole cluster stops: the last broker cannot hand over to another one.
        if (isWithoutMajority())
          logger.info(
            'this broker cannot reach a majority of the voters: it stops without handing its leaderships over',
          );
        else if (clock.monotonicMs() < endMs) {
          timer = clock.setTimeout(check, SHUTDOWN_CHECK_MS);
          return;
        } else logger.warn('the controlled shutdown has timed out: this broker stops without it');
        resolve();
      };
      timer = clock.setTimeout(check, SHUTDOWN_CHECK_MS);
      this.#mayShutDown = () => {
        clock.clearTimeout(timer);
        resolve();
      };
      this.#scheduleHeartbeat(0);
    });
    this.stop();
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== undefined) this.#options.clock.clearTimeout(this.#timer);
    this.#mayShutDown?.();
    this.#onUnfenced?.();
  }

  async #register(previousBrokerEpoch: number): Promise<void> {
    const { nodeId, clusterId, directoryId, processId, rack, proxy, clock, logger } = this.#options;
    const { software } = this.#options;
    const waitMs = this.#options.sessionTimeoutMs() * DUPLICATE_TIMEOUT_FACTOR;
    const duplicateAtMs = clock.monotonicMs() + waitMs;
    let hasWarned = false;
    const hasWaitedLongEnough = (): boolean => {
      if (!hasWarned)
        logger.warn(
          'another process is registered with this node id: waiting for its session to end',
          {
            registeredAddresses: this.#options.registeredAddresses(),
            waitMs,
          },
        );
      hasWarned = true;
      return clock.monotonicMs() >= duplicateAtMs;
    };
    let answer;
    try {
      answer = await proxy.askUntilAnswered(
        BROKER_REGISTRATION,
        {
          brokerId: nodeId,
          clusterId: clusterId(),
          incarnationId: processId,
          listeners: this.#listeners.map((it) => ({ ...it, securityProtocol: PLAINTEXT })),
          features: Object.entries(software.features).map(([name, [min, max]]) => ({
            name,
            minSupportedVersion: min,
            maxSupportedVersion: max,
          })),
          softwareVersion: software.version,
          rack,
          logDirs: [directoryId],
          previousBrokerEpoch,
        },
        REGISTRATION_TIMEOUT_MS,
        ({ errorCode }) =>
          errorCode !== ErrorCode.NOT_CONTROLLER &&
          errorCode !== ErrorCode.REQUEST_TIMED_OUT &&
          // If the previous process of this broker was killed, its session has to end first.
          (errorCode !== ErrorCode.DUPLICATE_BROKER_REGISTRATION || hasWaitedLongEnough()),
      );
    } catch (error) {
      throw new RegistrationError(
        `broker ${nodeId} could not be registered within ${REGISTRATION_TIMEOUT_MS / 1000} s: check that a majority of controller.quorum.voters is up, and that no other broker has the id ${nodeId}`,
        { cause: error },
      );
    }
    if (answer.errorCode !== ErrorCode.NONE) {
      if (answer.errorCode === ErrorCode.UNSUPPORTED_VERSION)
        throw new RegistrationError(answer.reason);
      if (answer.errorCode === ErrorCode.DUPLICATE_BROKER_REGISTRATION)
        throw new RegistrationError(
          `another broker with node.id=${nodeId} is running (${this.#options.registeredAddresses() ?? 'its address is unknown'}): each broker needs its own node.id (DUPLICATE_BROKER_REGISTRATION)`,
        );
      throw new RegistrationError(
        answer.errorCode === ErrorCode.INCONSISTENT_CLUSTER_ID
          ? `the controller belongs to another cluster than ${clusterId()}: check controller.quorum.voters and the data folder`
          : `the controller refused broker ${nodeId} with error code ${answer.errorCode}`,
      );
    }
    this.#brokerEpoch = answer.brokerEpoch;
    logger.info('this broker is registered', { brokerEpoch: answer.brokerEpoch });
  }

  #scheduleHeartbeat(inMs: number): void {
    if (this.#isStopped) return;
    const { clock } = this.#options;
    if (this.#timer !== undefined) clock.clearTimeout(this.#timer);
    this.#timer = clock.setTimeout(() => void this.#runHeartbeat(), inMs);
  }

  async #runHeartbeat(): Promise<void> {
    // A heartbeat that is in progress sets the next timer when it ends.
    if (this.#isSending || this.#isStopped) return;
    this.#isSending = true;
    let nextMs = URGENT_INTERVAL_MS;
    try {
      nextMs = await this.#heartbeat();
    } catch (error) {
      if (!(error instanceof PeerError || error instanceof RegistrationError)) throw error;
      this.#options.logger.debug('a heartbeat was not answered', { error });
    } finally {
      this.#isSending = false;
      this.#scheduleHeartbeat(this.#isUrgent ? 0 : nextMs);
      this.#isUrgent = false;
    }
  }

  /** Sends a heartbeat. Returns the time until the next one. */
  async #heartbeat(): Promise<number> {
    const { nodeId, proxy, heartbeatIntervalMs, metadataOffset, logger } = this.#options;
    const answer = await proxy.ask(
      BROKER_HEARTBEAT,
      {
        brokerId: nodeId,
        brokerEpoch: this.#brokerEpoch,
        currentMetadataOffset: metadataOffset(),
        wantFence: this.#wantsFence || this.#options.isBehind(),
        wantShutDown: this.#wantsShutDown,
        offlineLogDirs: [],
      },
      heartbeatIntervalMs(),
    );
    if (
      answer.errorCode === ErrorCode.STALE_BROKER_EPOCH ||
      answer.errorCode === ErrorCode.BROKER_ID_NOT_REGISTERED
    ) {
      logger.warn('this broker epoch is no longer registered: the broker registers again');
      await this.#register(-1);
      return URGENT_INTERVAL_MS;
    }
    if (answer.errorCode !== ErrorCode.NONE) return URGENT_INTERVAL_MS;
    if (this.#isFenced !== answer.isFenced)
      logger.info(answer.isFenced ? 'this broker is fenced' : 'this broker is unfenced');
    this.#isFenced = answer.isFenced;
    if (!answer.isFenced) this.#onUnfenced?.();
    if (this.#wantsShutDown && answer.shouldShutDown) this.#mayShutDown?.();
    return this.#isFenced || this.#wantsShutDown ? URGENT_INTERVAL_MS : heartbeatIntervalMs();
  }
}
