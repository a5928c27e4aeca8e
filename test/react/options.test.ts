import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { expect, it } from 'vitest';
import { topic } from '../../packages/client/src/bus/topic.ts';
import { useCount, useQuery } from '../../packages/react/src/query.ts';
import { checkedQueryOf } from '../../packages/rooms/src/client/front/queries/query.ts';
import type { Preloaded } from '../../packages/rooms/src/preload/format.ts';
import { parent } from '../../packages/rooms/src/queries/relations/helpers.ts';
import { chainOf, selectionOfChain } from '../../packages/rooms/src/queries/relations/steps.ts';
import { nameOf } from '../../packages/rooms/src/queries/virtual-topic.ts';

const notes = topic('notes', { keep: 'latest' });

it.each([null, false])(
  'the hooks of queries take %s for options that are not known yet',
  (options) => {
    function Notes(): string {
      const { rows } = useQuery(undefined, notes as never, options as never);
      const { count } = useCount(undefined, notes as never, options as never);
      return `${rows.length} of ${count}`;
    }
    expect(renderToString(createElement(Notes))).toBe('0 of 0');
  },
);

it('useQuery renders the relations of a preloaded answer', () => {
  const options = { limit: 1, with: { next: parent(notes as never, 'next') } };
  const { selection, plan } = checkedQueryOf(notes, options);
  const chain = chainOf(selection, plan!.branches, 0);
  const record = (key: string, value: object) =>
    [0, 0, null, key, JSON.stringify(value), [], null] as const;
  const preloaded: Preloaded = {
    ...{ version: 1, kind: 'rows', user: 'ann', room: 'a', last: 0, hasOlder: false },
    topic: nameOf('notes', selection),
    records: [record('a', { next: 'b' })],
    related: [
      {
        topic: nameOf('notes', selectionOfChain(chain)),
        records: [record('b', {}), record('', { links: [['b']] })],
      },
    ],
  };
  function Notes(): string {
    const { rows } = useQuery(undefined, notes as never, { ...options, preloaded });
    return rows.map(({ key, related }) => `${key} ${related.next?.key}`).join();
  }
  expect(renderToString(createElement(Notes))).toBe('a b');
});
