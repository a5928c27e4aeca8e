/** Describes the app's topics and tables to the data browser. */
import type { AnyTopic, App } from '../../../app/rules.ts';
import { isEventTable, storingTopicOf, tablesOf } from '../../../app/tables.ts';
import type { FieldDescription, FieldKind, TableDescription } from '../../../operator/data/api.ts';
import { IndexedField } from '../../../queries/indexed-field.ts';
import { kindOfTopic } from '../../admission/actor-version.ts';
import { listedFields, schemasOfField } from '../../admission/schema-fields.ts';

/** By the types of JSON Schema. */
const KINDS: Readonly<Record<string, FieldKind>> = {
  string: 'string',
  number: 'number',
  integer: 'number',
  boolean: 'boolean',
  array: 'list',
  object: 'object',
};

/** Each of these topics that the app has, followed by its tables. */
export const tablesIn = (app: App, topics: readonly string[]): AnyTopic[] =>
  [...app.topics.values()]
    .filter(({ name }) => topics.includes(name))
    .flatMap((topic) => [topic, ...tablesOf(app, topic.name)]);

export const holdsEvents = (table: AnyTopic): boolean =>
  table.keep !== 'latest' || isEventTable(table);

/** Whatever rights the operator has. */
export function whyNotEditable(app: App, table: AnyTopic): string | undefined {
  if (kindOfTopic(app, table.name))
    return 'These records belong to durable actors. Send an event to the actor instead.';
  if (table.hasSets)
    return 'These rows are parts of Yjs documents. Change a document in its editor instead.';
  const serde = table.value.format?.serde;
  return serde === 'json' || serde === 'string'
    ? undefined
    : 'The values of this topic are neither JSON nor text.';
}

export function describeTable(
  app: App,
  table: AnyTopic,
  writable: readonly string[],
): TableDescription {
  const topic = storingTopicOf(table).name;
  return {
    name: table.name,
    holds: holdsEvents(table) ? 'events' : 'rows',
    fields: Array.from(listedFields(table)?.keys() ?? [], (name) => describeField(table, name)),
    indexes: table.indexes ?? {},
    files: table.files ?? [],
    whyReadOnly:
      whyNotEditable(app, table) ??
      (writable.includes(topic) ? undefined : `You need the right WRITE on the topic ${topic}.`),
  };
}

const isChoice = (value: unknown): value is string | number =>
  typeof value === 'string' || typeof value === 'number';

function describeField(table: AnyTopic, name: string): FieldDescription {
  const field = IndexedField.of(table.value, name);
  const schemas = schemasOfField(table, name).filter(({ type }) => type !== 'null');
  const values = schemas.flatMap((it) => it.enum ?? [it.const]);
  const types = schemas.flatMap(
    (it) => it.type ?? (it.enum ?? [it.const]).map((value) => typeof value),
  );
  const [kind = 'unknown', other] = new Set(
    types.filter((it) => it !== 'null').map((it) => KINDS[it] ?? 'unknown'),
  );
  return {
    name,
    kind: field.holdsDates ? 'date' : other === undefined ? kind : 'unknown',
    isOptional: !field.isRequired,
    ...(values.length > 0 && values.every(isChoice) && { choices: [...new Set(values)] }),
  };
}
