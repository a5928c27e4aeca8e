import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { expect, it } from 'vitest';
import { topic } from '../../packages/client/src/bus/topic.ts';
import { useCount, useQuery } from '../../packages/react/src/query.ts';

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
