import { table, topic } from 'odradek/app';

export const issues = topic('issues', {
  keep: 'latest',
  indexes: { byLabel: ['labels[]', 'state', 'created'] },
});
export const people = table(issues, 'people', {});
export const comments = table(issues, 'comments', { indexes: { byIssue: ['issue', 'created'] } });
