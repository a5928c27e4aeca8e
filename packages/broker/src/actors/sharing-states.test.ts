import { sharingStates } from '@odradek/ports';
import { describe, expect, it } from 'vitest';
import { createActor, fromPromise, setup, waitFor } from 'xstate';

const machine = setup({
  types: {} as { context: { count: number }; events: { type: 'knock' } },
  actions: { ring: () => {}, call: () => {} },
  guards: { isHome: () => false },
  delays: { patience: 60_000 },
  actors: { open: fromPromise(() => Promise.resolve('')) },
}).createMachine({
  id: 'gate',
  context: { count: 0 },
  initial: 'closed',
  states: {
    closed: { on: { knock: { guard: 'isHome', actions: ['ring', 'call'], target: 'opening' } } },
    opening: { invoke: { src: 'open', onDone: 'open' } },
    open: { after: { patience: 'left' } },
    left: { type: 'final' },
  },
});

describe('a state machine that shares its states with others', () => {
  it('runs with its own effects, and the others with theirs', async () => {
    const said: string[] = [];
    const gate = (name: string) =>
      sharingStates(machine).provide({
        actions: { ring: () => said.push(name) },
        guards: { isHome: () => name !== 'empty' },
        delays: { patience: 1 },
        actors: { open: fromPromise(() => Promise.resolve(name)) },
      });
    const gates = ['left', 'right', 'empty'].map((name) => createActor(gate(name)).start());
    for (const each of gates) each.send({ type: 'knock' });
    await Promise.all(gates.slice(0, 2).map((each) => waitFor(each, (it) => it.matches('left'))));
    expect(said).toEqual(['left', 'right']);
    expect(gates[2]!.getSnapshot().value).toBe('closed');
  });

  it('can get more effects, and can be restored from a snapshot', () => {
    const isHome = sharingStates(machine).provide({ guards: { isHome: () => true } });
    const said: string[] = [];
    const both = sharingStates(isHome).provide({ actions: { call: () => said.push('call') } });
    const kept = createActor(both).start().getPersistedSnapshot();
    const restored = createActor(both, { snapshot: kept }).start();
    restored.send({ type: 'knock' });
    restored.stop();
    expect(said).toEqual(['call']);
    expect(both.root).toBe(machine.root);
  });
});
