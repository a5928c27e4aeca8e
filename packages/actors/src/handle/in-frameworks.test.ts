import { expect, it, vi } from 'vitest';
import { createMachine } from 'xstate';
import { durable } from '../durable.ts';
import { Handle } from './handle.ts';
import type { Link } from './link.ts';

it("a handle calls only Svelte's listener at once, and Vue leaves it alone", () => {
  const link = { view: { pending: [] }, watch: () => () => {} } as unknown as Link;
  const handle = new Handle(durable('order', createMachine({})), '7', link);
  const listener = vi.fn<() => void>();
  handle.subscribe(listener);
  handle.subscribe(listener, () => {});
  handle.subscribe(listener, undefined, () => {});
  handle.subscribe(listener, undefined);
  expect(listener.mock.calls).toEqual([[handle.getSnapshot()]]);
  expect(handle).toHaveProperty('__v_skip', true);
});
