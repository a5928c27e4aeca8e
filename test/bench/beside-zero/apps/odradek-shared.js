import { mutation, topic } from 'odradek/app';

export const issues = topic('issues', {
  keep: 'latest',
  indexes: { byState: ['state', 'created'] },
});

export const vote = mutation('vote', {
  topic: issues,
  args: 'json',
  run: async (tx, id) => tx.update(`${id}`, { votes: (await tx.get(`${id}`)).votes + 1 }),
});
