import { ACTOR_TOPICS } from '@odradek/rooms/records/actors';

/** The topics of a kind of actors. An actor has the same partition in all of them, except in that of failures. */
export interface ActorTopics {
  readonly events: string;
  /** Compacted. */
  readonly state: string;
  /** Where in `state` each actor is, as of some time ago. It only shortens a takeover. */
  readonly index: string;
  readonly replies: string;
  readonly failures: string;
  /** Describes each version of the machine, for the console. Compacted, with one partition. */
  readonly chart: string;
}

export const PREFIX: string = ACTOR_TOPICS;

export const topicsOf = (kind: string): ActorTopics => ({
  events: `${PREFIX}${kind}.events`,
  state: `${PREFIX}${kind}.state`,
  index: `${PREFIX}${kind}.index`,
  replies: `${PREFIX}${kind}.replies`,
  failures: `${PREFIX}${kind}.failures`,
  chart: `${PREFIX}${kind}.chart`,
});
