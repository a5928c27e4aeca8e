/** A topic with a schema and a mutation. Server and pages declare them, each with its own build. */
import * as z from 'zod/mini';
import type * as Rooms from '../../packages/rooms/src/entry.ts';

export function declareCards({ topic, mutation }: Pick<typeof Rooms, 'topic' | 'mutation'>) {
  const cards = topic('cards', {
    keep: 'latest',
    merge: 'fields',
    partitions: 1,
    value: z.object({ title: z.string(), votes: z.number() }),
  });
  const vote = mutation('vote', {
    topic: cards,
    args: z.string(),
    async run(tx, key) {
      const card = await tx.get(key);
      if (card) await tx.update(key, { votes: card.votes + 1 });
    },
  });
  const rename = mutation('rename', {
    topic: cards,
    args: z.object({ key: z.string(), title: z.string() }),
    run: (tx, { key, title }) => tx.update(key, { title }),
  });
  return { cards, vote, rename };
}
