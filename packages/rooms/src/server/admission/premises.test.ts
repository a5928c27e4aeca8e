import { expect, it } from 'vitest';
import { premisesIn } from './premises.ts';
import { seenBy } from './seen-basis.ts';

it.each([undefined, 7, '[5]', '[5,7]', '[1,0,[],[[1,5,0,3]]]', '[1,0,[[1,5,0,3]],null,1,2]'])(
  'finds none in %s',
  (origin) => expect(premisesIn(origin)).toBeUndefined(),
);

it('reads the premises of a resent write, which names no rows', () => {
  const origin = '[null,[2,7],[],null,0,null,[[4,1,2,1,9],[-2,3]],[[5],[6,1,2,1]]]';
  expect(premisesIn(origin)).toEqual({
    pending: [
      [4, 1, 2, 1, 9],
      [-2, 3],
    ],
    withdrawn: [[5], [6, 1, 2, 1]],
  });
  expect(seenBy({ origin, acceptedMs: undefined, isRepeated: false })).toBeUndefined();
});

it.each(['1,[]', '[[1,2,3]]', '[[-1,2,3]]', '[[1,2,3,"4"]]', '[],[[1,2,3]]', '[],[[]]', '[[1,]]'])(
  'cannot read %s',
  (premises) => expect(premisesIn(`[1,0,[],null,1,0,${premises}]`)).toBe('unreadable'),
);
