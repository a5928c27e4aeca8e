import { expect, it } from 'vitest';
import { createMachine } from 'xstate';
import { durable } from '../durable.ts';
import { Handle } from './handle.ts';
import type { Link } from './link.ts';

it('no observer ends with an old snapshot if another one sends an event that shows at once', async () => {
  let changed!: () => void;
  const link = {
    view: { pending: [] as object[] },
    watch: (listener: () => void) => (changed = listener),
    async send(event: object) {
      link.view = { pending: [event] };
      changed();
    },
  };
  const machine = createMachine({
    initial: 'open',
    states: { open: { on: { pay: 'paid' } }, paid: {} },
  });
  const handle = new Handle(durable('order', machine), '7', link as unknown as Link);
  const seen: unknown[] = [];
  handle.subscribe(({ value }) => void (value === 'open' && handle.send({ type: 'pay' })));
  handle.subscribe(({ value }) => seen.push(value));
  changed();
  await Promise.resolve();
  expect(seen).toEqual(['open', 'paid']);
});
