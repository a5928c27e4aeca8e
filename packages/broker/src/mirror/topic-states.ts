/** Derives the status of each selected topic from what the mirror knows about it. */
import type { MetadataImage } from '../metadata/image.ts';
import type { TopicSelection } from './selection.ts';
import type { MirroredTopic } from './snapshot.ts';
import type { AlignedTopics } from './topic-aligner.ts';

export interface TopicFacts extends AlignedTopics {
  readonly image: Pick<MetadataImage, 'topics'>;
  readonly selection: TopicSelection;
  /** Topics whose records the source refuses, and the reasons. */
  readonly denied: ReadonlyMap<string, string>;
  /** Topics for which an assertion has failed, and the messages. */
  readonly broken: ReadonlyMap<string, string>;
  /** Why the source has rejected the login. Then no topic can be copied. */
  readonly loginFailure: string | undefined;
  lagOf(topic: string): number | undefined;
  /** Why the copy of a topic makes no progress. */
  stallOf(topic: string): string | undefined;
  /** Whether the source is being asked for the topic, so that it is not known whether the topic is missing. */
  isAwaited(topic: string): boolean;
}

export const topicStates = (facts: TopicFacts): readonly MirroredTopic[] => {
  const { image, selection, problems, missing, denied, broken, loginFailure } = facts;
  const names = new Set([
    ...[...image.topics.values()].filter((it) => it.mirrorOf !== undefined).map((it) => it.name),
    ...problems.keys(),
    ...broken.keys(),
  ]);
  const stateOf = (topic: string): MirroredTopic => {
    if (broken.has(topic)) return { topic, state: 'refused', reason: broken.get(topic)! };
    const isMissing = missing.includes(topic) || !names.has(topic);
    const reason =
      loginFailure ?? problems.get(topic) ?? (isMissing ? undefined : denied.get(topic));
    const isTemporary = loginFailure !== undefined || facts.temporary?.has(topic) === true;
    if (reason !== undefined)
      return { topic, state: 'refused', reason, ...(isTemporary && { isTemporary }) };
    if (isMissing) return { topic, state: 'missing' };
    const lag = facts.lagOf(topic);
    const stall = facts.stallOf(topic);
    return {
      topic,
      state: 'mirrored',
      ...(lag !== undefined && { lag }),
      ...(stall !== undefined && { reason: stall }),
    };
  };
  const others = selection.topics?.filter((it) => !names.has(it) && !facts.isAwaited(it)) ?? [];
  return [...new Set([...[...names].filter(selection.isWanted), ...others])].sort().map(stateOf);
};
