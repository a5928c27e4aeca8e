/**
 * A broker that runs in the browser can keep copies (mirrors) of a server's topics. This file defines the options that
 * select these topics, and matches topic names against the selection.
 */
import { topicSelector } from '@odradek/broker/topic-patterns';
import type { OptionTable } from '@odradek/ports/options';

export interface MirrorSelection {
  /** Names of topics; `*` stands for any characters, as in "orders", "news.*" and "*". */
  readonly topics: readonly string[];
  /**
   * Limits the browser's copy to recent records. The browser begins by copying the records of the last `windowMs`
   * milliseconds. By default, it copies all records that the server has.
   *
   * `windowMs` also limits the retention time of the copy. The server's clock decides the age of a record. The window
   * applies only if the topic's `cleanup.policy` contains `delete`.
   */
  readonly windowMs?: number;
}

export const SELECTION_OPTIONS: OptionTable<MirrorSelection> = {
  topics: 'any',
  windowMs: 'numeric',
};

export interface MirrorOptions extends MirrorSelection {
  /** The addresses of the server, as in `openBus`. */
  readonly upstream: string | readonly string[];
}

export const MIRROR_OPTIONS: OptionTable<MirrorOptions> = {
  upstream: ['string', 'list'],
  topics: 'any',
  windowMs: 'numeric',
};

/** The name of the BroadcastChannel on which the tabs of a bus learn the names of new mirrors. */
export const newMirrorsChannel = (name: string): string => `odradek/${name}/new-mirrors`;

/**
 * Returns a function that tells whether a topic is selected. The broker in the browser needs this even before it can
 * reach the server: if a client asks for a selected topic that has not been copied yet, the broker must not create an
 * empty topic of that name.
 */
export const mirrorSelector = ({ topics }: MirrorSelection): ((topic: string) => boolean) =>
  topicSelector(topics);

export const isWantedBy = (selections: readonly MirrorSelection[], topic: string): boolean =>
  selections.some((each) => mirrorSelector(each)(topic));

/** Accepts both forms of the option `mirror`. Throws RangeError for anything else, because all tabs would get it. */
export function toSelection(mirror: readonly string[] | MirrorSelection): MirrorSelection {
  const selection = (Array.isArray(mirror) ? { topics: mirror } : mirror) as MirrorSelection;
  const { topics, windowMs } = selection;
  if (!Array.isArray(topics) || !topics.every((each) => typeof each === 'string'))
    throw new RangeError('`mirror` needs a list of topic names');
  if (windowMs === undefined || windowMs === Infinity) return { topics };
  if (!(windowMs >= 0)) throw new RangeError('`windowMs` must be a number that is not negative');
  return { topics, windowMs };
}
