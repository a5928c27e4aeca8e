/**
 * A partition replica that this broker hosts. It pairs a `PartitionReplica`, which reads and appends records, with the
 * state machine that decides whether the replica is leader, follower or offline.
 */
import type { LogEnd } from '@odradek/log';
import type { PartitionReplica, ReplicaKey, partitionReplicaMachine } from '@odradek/replication';
import type { ActorRefFrom } from 'xstate';

export type ReplicaActor = ActorRefFrom<typeof partitionReplicaMachine>;

export class HostedReplica {
  readonly key: ReplicaKey;
  readonly replica: PartitionReplica;
  opening: Promise<void> | undefined = undefined;
  settingAside: Promise<void> | undefined = undefined;
  /** Where a damaged log ends, if that is known. */
  damagedEnd: LogEnd | undefined = undefined;
  /** The replica started without records in this run of the broker. */
  hasStartedEmpty = false;
  /** The log was open, and perhaps written to, in this run of the broker. */
  wasOpen = false;
  readonly #createActor: (isLogOpen: boolean) => ReplicaActor;
  #actor: ReplicaActor | undefined;

  constructor(
    key: ReplicaKey,
    replica: PartitionReplica,
    createActor: (isLogOpen: boolean) => ReplicaActor,
  ) {
    this.key = key;
    this.replica = replica;
    this.#createActor = createActor;
  }

  /**
   * The state machine, which starts when it is first needed. Usually the log is open by then. This saves the state
   * `loading` and its child actor, which cost more than the rest of the state machine's start.
   */
  get actor(): ReplicaActor {
    return this.#actor ?? this.#start();
  }

  /** The replica is leader, follower or offline. */
  get isSettled(): boolean {
    return this.#actor?.getSnapshot().hasTag('settled') ?? false;
  }

  /** Resolves when the state machine has started. Unlike `actor`, this lets the log open first. */
  async started(): Promise<ReplicaActor> {
    if (this.#actor === undefined) await this.opening?.catch(() => {});
    return this.actor;
  }

  #start(): ReplicaActor {
    // The entry actions may ask for the actor.
    const actor = (this.#actor = this.#createActor(this.wasOpen));
    actor.start();
    return actor;
  }
}
