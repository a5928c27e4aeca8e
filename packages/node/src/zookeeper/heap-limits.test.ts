import { expect, it } from 'vitest';
import { withinHeap } from './heap-limits.ts';

const MIB = 2 ** 20;
const defaults = { nodesMax: 500_000, bytesMax: 128 * MIB } as Parameters<typeof withinHeap>[0];

it('keeps the configured limits if the heap has room for them', () => {
  expect(withinHeap(defaults, 2_048 * MIB)).toMatchObject({
    settings: defaults,
    warning: undefined,
  });
});

it('lowers them for a small heap, and says so', () => {
  const { settings, warning } = withinHeap(defaults, 300 * MIB);
  expect(settings).toMatchObject({ nodesMax: 102_400, watchBytesMax: { server: 60 * MIB } });
  expect(warning).toMatch(/102400 nodes.*--max-old-space-size/);
});
