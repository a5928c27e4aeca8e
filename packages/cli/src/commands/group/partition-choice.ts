/** Parses arguments that select partitions: "orders" for a whole topic, "orders:0,2" for its partitions 0 and 2. */
import type { TopicPartition } from '@odradek/client';
import { UsageError } from '../../host/world.ts';

/** The partitions by topic. Undefined for all partitions of the topic. */
export type Choices = ReadonlyMap<string, ReadonlySet<number> | undefined>;

export function parseChoices(texts: readonly string[]): Choices {
  const choices = new Map<string, ReadonlySet<number> | undefined>();
  for (const text of texts) {
    const [topic = '', list, ...rest] = text.split(':');
    if (
      topic === '' ||
      rest.length > 0 ||
      (list !== undefined && !/^\d{1,9}(,\d{1,9})*$/.test(list))
    )
      throw new UsageError(`${text}: expected topic or topic:0,1,2`);
    const before = choices.get(topic);
    const chosen = list?.split(',').map(Number);
    const isAll = chosen === undefined || (choices.has(topic) && before === undefined);
    choices.set(topic, isAll ? undefined : new Set([...(before ?? []), ...chosen]));
  }
  return choices;
}

export function isChosen(choices: Choices, { topic, partition }: TopicPartition): boolean {
  if (!choices.has(topic)) return false;
  return choices.get(topic)?.has(partition) ?? true;
}
