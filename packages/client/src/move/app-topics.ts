/** Finds the topics of apps and actors. Their records name each other by offset, so a move has to keep the offsets. */
import type { AbortSignalLike } from '@odradek/ports';
import { ErrorCode, utf8Decode } from '@odradek/protocol/core';
import type { Cluster } from '../cluster/cluster.ts';
import { BrokerError } from '../errors/errors.ts';
import { readTopic } from '../reader/reader.ts';
import { MoveRefused } from './move-refused.ts';

const STATE_TOPIC = /^odradek\.rooms\.[a-z0-9-]+\.state$/;
const ACTOR_TOPICS = 'odradek.actors.';
/** An app's state topic has a row with this and `TOPIC/ID` as its key for each topic that the app has used. */
const TOPIC_ROW = '\u0000partitions|';
/** The row that says where the bytes of an app's files lie. */
const FILE_STORE_ROW = '\u0000files|store';

export interface MovedTopics {
  /** Those that were named, and the state topics of the apps that move. */
  readonly topics: readonly string[];
  readonly withSameOffsets: ReadonlySet<string>;
  readonly hasApp: boolean;
  /** Where the apps of these topics have their files, which are not in the log. */
  readonly fileStores: readonly string[];
}

interface Choice {
  readonly topics: readonly string[];
  readonly notify: (text: string) => void;
  readonly signal: AbortSignalLike;
}

/** `existing` has all topics of the source. */
export async function movedTopics(
  source: Cluster,
  existing: readonly string[],
  { topics: named, notify, signal }: Choice,
): Promise<MovedTopics> {
  const topics = new Set(named);
  const withSameOffsets = new Set(named.filter((name) => name.startsWith(ACTOR_TOPICS)));
  const fileStores = new Set<string>();
  for (const state of existing.filter((name) => STATE_TOPIC.test(name))) {
    const { used, fileStore } = await describeApp(source, state, signal);
    const moved = used.filter((name) => topics.has(name));
    const left = used.filter((name) => !topics.has(name) && existing.includes(name));
    for (const name of [state, ...moved]) withSameOffsets.add(name);
    if (fileStore !== undefined && moved.length > 0) {
      fileStores.add(fileStore);
      notify(`the files of rooms do not move: they stay in ${fileStore}`);
    }
    if (moved.length === 0 || topics.has(state)) continue;
    if (left.length === 0) topics.add(state);
    notify(
      left.length === 0
        ? `${state} moves too: it has the app's read markers and the progress of its handlers`
        : `only a part of an app moves, without its read markers and the progress of its handlers. To move the app, add: ${[...left, state].join(' ')}`,
    );
  }
  return {
    topics: [...topics],
    withSameOffsets,
    fileStores: [...fileStores],
    hasApp: [...topics].some((name) => STATE_TOPIC.test(name)),
  };
}

async function describeApp(
  source: Cluster,
  topic: string,
  signal: AbortSignalLike,
): Promise<{ readonly used: readonly string[]; readonly fileStore: string | undefined }> {
  let fileStore: string | undefined;
  const names = new Set<string>();
  const all = { topic, from: { at: 'earliest' }, until: { at: 'latest' }, signal } as const;
  try {
    for await (const records of readTopic(source, all))
      for (const { key, value } of records) {
        const text = key?.[0] === 0 ? utf8Decode(key) : '';
        if (text === FILE_STORE_ROW && value !== null)
          fileStore = (JSON.parse(utf8Decode(value)) as { location: string }).location;
        if (text.startsWith(TOPIC_ROW)) names.add(text.slice(TOPIC_ROW.length, text.indexOf('/')));
      }
  } catch (cause) {
    if (!(cause instanceof BrokerError && cause.code === ErrorCode.TOPIC_AUTHORIZATION_FAILED))
      throw cause;
    const advice = `allow this user to read ${topic}, which tells whether the topics belong to an app`;
    throw new MoveRefused(advice, { cause });
  }
  return { used: [...names], fileStore };
}
