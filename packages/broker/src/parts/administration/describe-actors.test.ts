import { ErrorCode } from '@odradek/protocol';
import { describe, expect, it } from 'vitest';
import { createActor, createMachine } from 'xstate';
import { DESCRIBED_ACTORS_MAX, describeActors } from './describe-actors.ts';
import type { StateShape } from './statechart.ts';

const lamp = createMachine({
  id: 'lamp',
  context: { turns: 7n, name: 'hall' },
  initial: 'off',
  on: { smashed: '.broken' },
  states: {
    off: { on: { pressed: { target: 'on', guard: 'hasPower' } } },
    on: { initial: 'bright', states: { bright: { after: { 1000: 'dim' } }, dim: {} } },
    broken: { type: 'final' },
  },
});
const lamps = (count: number) => ({
  lamp: () =>
    Array.from({ length: count }, (_, n) => ({ name: `lamp ${n}`, actor: createActor(lamp) })),
  gate: () => [],
});
const ask = { kind: null, name: null, withMachine: false };

describe('DescribeActors', () => {
  it('returns a limited number of actors of each kind, and their total number', () => {
    const { actors, counts, machine } = describeActors(lamps(DESCRIBED_ACTORS_MAX + 50), ask);
    expect(actors).toHaveLength(DESCRIBED_ACTORS_MAX);
    expect(actors[0]).toEqual({ kind: 'lamp', name: 'lamp 0', state: '"off"', context: null });
    expect(counts).toEqual([
      { kind: 'lamp', count: DESCRIBED_ACTORS_MAX + 50 },
      { kind: 'gate', count: 0 },
    ]);
    expect(machine).toBeNull();
  });

  it('returns the context of one actor, and its state machine', () => {
    const wanted = { kind: 'lamp', name: 'lamp 2', withMachine: true };
    const { actors, machine } = describeActors(lamps(3), wanted);
    expect(actors.map(({ name, context }) => [name, context])).toEqual([
      ['lamp 2', '{"turns":"7","name":"hall"}'],
    ]);
    const root = JSON.parse(machine!) as StateShape;
    const [off, on, broken] = root.states;
    expect(root.transitions).toEqual([{ event: 'smashed', guard: null, targets: ['broken'] }]);
    expect(off!.transitions).toEqual([{ event: 'pressed', guard: 'hasPower', targets: ['on'] }]);
    expect(on).toMatchObject({ type: 'compound', initial: 'bright' });
    expect(on!.states[0]!.transitions).toEqual([
      { event: 'after 1000', guard: null, targets: ['on.dim'] },
    ]);
    expect(broken!.type).toBe('final');
  });

  it('refuses to return a state machine without a kind, and finds no actor of an unknown kind', () => {
    expect(describeActors(lamps(1), { ...ask, withMachine: true }).errorCode).toBe(
      ErrorCode.INVALID_REQUEST,
    );
    expect(describeActors(lamps(1), { ...ask, kind: 'ghost' }).actors).toEqual([]);
  });
});
