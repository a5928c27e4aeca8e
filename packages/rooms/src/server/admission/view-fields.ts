/**
 * Tells from the source of a room's views on which fields of a table it can depend who sees a row. To run a view could not
 * tell that, because it may read other fields for other users.
 */
import { childTablesOf } from '../../app/ancestry.ts';
import { parentLinkOf } from '../../app/child-of.ts';
import type { AnyTopic, App } from '../../app/rules.ts';
import { AUTHOR_FIELD } from '../../wire/premises.ts';
import { pathsReadBy, type Path } from './paths-read.ts';
import { convertsRows } from './schema-fields.ts';
import { isJson } from './validate-form.ts';

/** Undefined if any field may count. */
export function fieldsOfViews(app: App, room: string, table: AnyTopic): string[] | undefined {
  const views = app.rulesOf(room)?.view;
  const view = views?.get(table.name);
  const link = parentLinkOf(view);
  const own = link ? link.rule : view;
  const paths: Path[] = [...(link ? [['value', link.field]] : []), ...pathsInRow(own)];
  for (const child of childTablesOf(app, views, table.name))
    for (const [first, ...rest] of pathsInRow(child.link.rule))
      if (first === undefined || first === 'parent') paths.push(rest);
  const fields: string[] = [];
  for (const [part, field] of paths) {
    if (part === undefined) return undefined;
    if (part === 'author') fields.push(AUTHOR_FIELD);
    if (part !== 'value') continue;
    // The view gets the schema's output, in which a field may come from any stored one.
    if (field === undefined || !isJson(table) || convertsRows(table)) return undefined;
    fields.push(field);
  }
  return fields;
}

const pathsInRow = (rule: ((...args: never[]) => unknown) | undefined): readonly Path[] =>
  rule === undefined ? [] : pathsReadBy(rule, 1);
