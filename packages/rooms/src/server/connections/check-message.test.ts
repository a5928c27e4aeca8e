import { expect, it } from 'vitest';
import { checkMessage } from './check-message.ts';

it('keeps only the fields that it has checked', () => {
  const after = { offset: 1, timestampMs: 2 };
  const follow = { type: 'follow', id: 1, room: 'a', topic: 'b', after };
  expect(checkMessage({ ...follow, ballast: [], after: { ...after, ballast: [] } })).toStrictEqual(
    follow,
  );
});
