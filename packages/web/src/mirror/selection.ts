/**
 * Decides which topics a browser copies from a server. A client may ask the broker in the browser for a selected topic
 * that has not been copied yet. In that case, the broker must not create an empty topic with the same name. So the
 * broker needs to know the selection even before the server is reachable.
 */
import { topicSelector } from '@odradek/broker/topic-patterns';

export interface MirrorSelection {
  /** Names of topics; `*` stands for any characters, as in "orders", "news.*" and "*". */
  readonly topics: readonly string[];
  /**
   * Starts with the records of the last `windowMs` milliseconds, and keeps no older ones. The default is all records
   * that the server has.
   */
  readonly windowMs?: number;
}

export interface MirrorOptions extends MirrorSelection {
  /** The addresses of the server, as in `openBus`. */
  readonly upstream: string | readonly string[];
}

/** The name of the BroadcastChannel on which the tabs of a bus learn the names of new mirrors. */
export const newMirrorsChannel = (name: string): string => `odradek/${name}/new-mirrors`;

export const mirrorSelector = ({ topics }: MirrorSelection): ((topic: string) => boolean) =>
  topicSelector(topics);
