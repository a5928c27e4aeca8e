/** The node `/cluster` in which c7a76455 has noted the leap after a restore. */
import { utf8Encode } from '@odradek/protocol';
import { expect, it } from 'vitest';
import { decideLeapAfterRestore } from '../../packages/broker/src/controller/leap-after-restore.ts';
import { imageOf } from '../../packages/broker/src/testing/image-of.ts';

const NODE = '{"clusterId":"c2hvcAAAAAAAAAAAAAAAAA","leapMs":1700000025000}';

it('leaps only for a restore that is later than the noted leap', () => {
  const image = imageOf([{}]);
  image.apply([{ path: '/cluster', value: utf8Encode(NODE) }]);
  const nowMs = 1_700_000_090_000;
  expect(decideLeapAfterRestore(1_700_000_020_000, nowMs, image)).toEqual([]);
  expect(decideLeapAfterRestore(1_700_000_030_000, nowMs, image)).toHaveLength(2);
});
