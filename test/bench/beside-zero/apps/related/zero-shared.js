import {
  createBuilder,
  createSchema,
  defineQueries,
  defineQuery,
  number,
  relationships,
  string,
  table,
} from '@rocicorp/zero';

const issues = table('issues')
  .columns({
    id: string(),
    state: string(),
    votes: number(),
    owner: string(),
    created: number(),
    title: string(),
  })
  .primaryKey('id');
const people = table('people').columns({ id: string(), name: string() }).primaryKey('id');
const comments = table('comments')
  .columns({ id: string(), issue: string(), created: number(), text: string() })
  .primaryKey('id');
const labels = table('labels')
  .columns({ issue: string(), label: string() })
  .primaryKey('issue', 'label');

const ofIssues = relationships(issues, ({ one, many }) => ({
  person: one({ sourceField: ['owner'], destField: ['id'], destSchema: people }),
  latest: many({ sourceField: ['id'], destField: ['issue'], destSchema: comments }),
  labels: many({ sourceField: ['id'], destField: ['issue'], destSchema: labels }),
}));

export const schema = createSchema({
  tables: [issues, people, comments, labels],
  relationships: [ofIssues],
});

export const queries = defineQueries({
  newest: defineQuery(() =>
    createBuilder(schema)
      .issues.where('state', 'open')
      // A tenth of the issues has the label, so it is quickest to go through the issues in their order.
      .whereExists('labels', (it) => it.where('label', 'label1'), { flip: false })
      .related('person')
      .related('latest', (it) => it.orderBy('created', 'desc').limit(3))
      .orderBy('created', 'desc')
      .limit(50),
  ),
});
