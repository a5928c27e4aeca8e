/** Finds the description that a row belongs to: that of its table, or of its topic. */
import type { Table } from '../queries/api.ts';
import { joinName, tableOfKey } from '../queries/tables.ts';
import type { AnyTopic, App } from './rules.ts';

type Described = Pick<App, 'topics' | 'tables'>;

export const isTable = (topic: AnyTopic): topic is Table => 'topic' in topic;

export const isEventTable = (topic: AnyTopic): boolean => isTable(topic) && topic.events;

/** The topic that stores the records. */
export const storingTopicOf = (topic: AnyTopic): AnyTopic => (isTable(topic) ? topic.topic : topic);

/** The table '' is the topic itself. */
export const tableOf = (app: Described, topic: string, table: string): AnyTopic | undefined =>
  table ? app.tables?.get(joinName(topic, table)) : app.topics.get(topic);

/** Without the topic itself. */
export const tablesOf = (app: Described, topic: string): Table[] =>
  [...(app.tables?.values() ?? [])].filter((table) => table.topic.name === topic);

/** Takes `TOPIC/TABLE`, or the name of a topic. */
export const topicOrTable = (app: Described, name: string): AnyTopic | undefined =>
  app.topics.get(name) ?? app.tables?.get(name);

/** Undefined if the app lacks the table. Only rows are in tables, so the key of an event says nothing. */
export function tableOfRecord(
  app: Described,
  topic: string,
  storedKey: string | null,
): AnyTopic | undefined {
  const own = app.topics.get(topic);
  return own?.keep === 'latest' ? tableOf(app, topic, tableOfKey(storedKey)) : own;
}
