/** Works out once what applies to users' writes to one room and topic, so that no write has to look it up. */
import {
  ancestryOf,
  childTablesOf,
  relativesOf,
  type Ancestry,
  type ChildTable,
} from '../../app/ancestry.ts';
import type { ActorKind, AnyTopic, Params, Rule, User, Write } from '../../app/rules.ts';
import { isEventTable, tableOf } from '../../app/tables.ts';
import { splitName, tableOfKey } from '../../queries/tables.ts';
import { partitionOfRoom } from '../../records/partition.ts';
import type { Services } from '../services.ts';
import { kindOfTopic } from './actor-version.ts';

export interface WritePlan {
  readonly room: string;
  /** The topic that stores the records. */
  readonly topic: AnyTopic;
  readonly partition: number;
  /** Empty for events, and for the topic's own rows. */
  readonly tableName: string;
  /** What describes the values: the table, or else the topic. Undefined if the app lacks the table. */
  readonly table: AnyTopic | undefined;
  /** Undefined if no user may write. */
  readonly rule: Rule<User, Write<unknown, Params<string>>> | undefined;
  readonly params: Params<string> | undefined;
  /** Each of the following switches on a stage that other writes do not pass. */
  readonly hasView: boolean;
  readonly topicHasViews: boolean;
  readonly ancestry: Ancestry | undefined;
  readonly children: readonly ChildTable[];
  readonly relatives: readonly string[];
  readonly hasHandler: boolean;
  readonly hasStream: boolean;
  readonly mayNameEvents: boolean;
  readonly actorKind: ActorKind | undefined;
}

/** For a valid room. The key matters only for the table that it names. */
export function planOf(
  { app, logs, handledTopics }: Services,
  room: string,
  topic: AnyTopic,
  key: string | null,
): WritePlan {
  const tableName = topic.keep === 'latest' ? tableOfKey(key) : '';
  const table = tableOf(app, topic.name, tableName);
  const rules = app.rulesOf(room);
  return {
    room,
    topic,
    partition: partitionOfRoom(room, logs.partitionCountOf(topic.name)),
    tableName,
    table,
    rule: table && rules?.write.get(table.name),
    params: rules?.params,
    hasView: table !== undefined && rules?.view?.has(table.name) === true,
    topicHasViews: [...(rules?.view?.keys() ?? [])].some((it) => splitName(it)[0] === topic.name),
    ancestry: table && ancestryOf(app, rules?.view, table.name),
    children: table ? childTablesOf(app, rules?.view, table.name) : [],
    relatives: table ? relativesOf(app, rules?.view, table.name) : [],
    hasHandler: handledTopics.has(topic.name),
    hasStream: rules?.streams !== undefined,
    mayNameEvents: [...(app.tables?.values() ?? [])].some(isEventTable),
    actorKind: kindOfTopic(app, topic.name),
  };
}

export const isPlanFor = (
  plan: WritePlan,
  room: string,
  topic: string,
  key: string | null,
): boolean =>
  plan.room === room &&
  plan.topic.name === topic &&
  (plan.topic.keep !== 'latest' || plan.tableName === tableOfKey(key));
