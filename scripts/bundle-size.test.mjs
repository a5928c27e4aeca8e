// Tests the size check of the JavaScript bundles. The check compares the size of each bundle with the last recorded
// size, and fails if the bundle has grown too much. If the project promises a maximum size for a bundle, the check also
// enforces this maximum.
import { expect, it } from 'vitest';
import { findGrownBundles } from './bundle-size/growth.mjs';

const KIB = 1024;
const COMMAND = 'write it';
const size = (kib, parts = {}) => ({ gzipped: kib * KIB, parts });
const grown = (bundle, recorded) =>
  findGrownBundles([{ name: 'bus', ...bundle }], { bus: recorded }, COMMAND);

it('accepts a bundle that is smaller than its recorded size, or up to 5 % larger', () => {
  expect(grown(size(105), size(100))).toEqual([]);
  expect(grown(size(50), size(100))).toEqual([]);
});

it('reports which parts have grown, and what to do', () => {
  const now = size(106, { client: 30 * KIB, 'client/bus': 25 * KIB, web: 4 * KIB, ports: KIB });
  const before = size(100, { client: 20 * KIB, web: 5 * KIB, ports: KIB });
  const [text, ...others] = grown(now, before);
  expect(others).toEqual([]);
  expect(text.split('\n')).toEqual([
    'bus: 106.0 KiB gzip, which is 6.0 % over the recorded 100.0 (allowed: 5 %)',
    '  client/bus grew by 25.0 KiB, to 25.0 before compression',
    '  client grew by 10.0 KiB, to 30.0 before compression',
    '  remove what has come in by accident, or record the new size: write it',
  ]);
});

it('checks the promised size, whatever size is recorded', () => {
  const promised = { ...size(36), promisedKiB: 35 };
  expect(grown(promised, size(36))).toEqual([
    expect.stringContaining('the promised maximum is 35'),
  ]);
  expect(grown(promised, undefined)).toEqual([expect.stringContaining('promised')]);
  expect(grown({ ...size(35), promisedKiB: 35 }, size(34))).toEqual([]);
});

it('rejects growth of more than 5 %, even if the bundle is smaller than promised', () => {
  expect(grown({ ...size(33), promisedKiB: 35 }, size(30))).toEqual([
    expect.stringContaining('10.0 % over the recorded 30.0'),
  ]);
});

it('rejects a bundle without a recorded size', () => {
  expect(grown(size(10), undefined)).toEqual([expect.stringContaining(COMMAND)]);
});
