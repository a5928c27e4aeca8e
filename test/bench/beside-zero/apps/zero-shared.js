import {
  createBuilder,
  createSchema,
  defineQueries,
  defineQuery,
  number,
  string,
  table,
} from '@rocicorp/zero';

const issues = table('issues')
  .columns({
    id: number(),
    team_id: number(),
    state: string(),
    votes: number(),
    owner: string(),
    created: number(),
    title: string(),
  })
  .primaryKey('id');

export const schema = createSchema({ tables: [issues] });

export const queries = defineQueries({
  newest: defineQuery(() =>
    createBuilder(schema)
      .issues.where('team_id', 1)
      .where('state', 'open')
      .orderBy('created', 'desc')
      .limit(50),
  ),
});
