/** Combines what several tabs want mirrored into the selection of one mirror. */
import { isPattern } from '@odradek/broker/topic-patterns';
import { isWantedBy, mirrorSelector } from './selection.ts';
import type { MirrorSelection } from './selection.ts';

export interface Union {
  /** Null if the server must be asked for all its topics. */
  readonly topics: readonly string[] | null;
  /** The topics that are wanted by name. */
  readonly names: readonly string[];
  readonly isWanted: (topic: string) => boolean;
  /** The longest window that is wanted for the topic. Undefined stands for all records. */
  readonly windowMs: (topic: string) => number | undefined;
}

export function unionOf(selections: readonly MirrorSelection[]): Union {
  const names = [...new Set(selections.flatMap(({ topics }) => topics))];
  return {
    topics: names.some(isPattern) ? null : names,
    names: names.filter((each) => !isPattern(each)),
    isWanted: (topic) => isWantedBy(selections, topic),
    windowMs(topic) {
      const windows = selections.flatMap((each) =>
        mirrorSelector(each)(topic) ? (each.windowMs ?? Infinity) : [],
      );
      const longest = Math.max(...windows);
      return Number.isFinite(longest) ? longest : undefined;
    },
  };
}
