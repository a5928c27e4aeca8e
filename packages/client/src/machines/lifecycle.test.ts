/**
 * Tests `Lifecycle`, the client's small runtime for state machines, and two machines that run on it. `clusterMachine`
 * tracks whether the client can reach the cluster, and `producerMachine` tracks the state of a producer.
 */
import { describe, expect, it } from 'vitest';
import { clusterMachine } from '../cluster/cluster.machine.ts';
import type { ClusterEvent } from '../cluster/cluster.machine.ts';
import { Lifecycle } from './lifecycle.ts';
import type { Machine } from './lifecycle.ts';
import { producerMachine } from '../producer/producer.machine.ts';
import type { ProducerEvent } from '../producer/producer.machine.ts';

type Gate = 'shut' | 'open' | 'gone';
type GateEvent = 'knocked' | 'pushed' | 'burnt';
const gate: Machine<Gate, GateEvent, 'creak' | 'slam', 'passable'> = {
  id: 'gate',
  initial: 'shut',
  states: {
    shut: { on: { knocked: 'ignored', pushed: 'open', burnt: 'gone' } },
    open: {
      tags: ['passable'],
      entry: 'creak',
      exit: 'slam',
      on: { knocked: 'ignored', pushed: 'open', burnt: 'gone' },
    },
    gone: { type: 'final' },
  },
};

/** Creates a gate, which is the state machine of these tests, and records the effects and changes that it reports. */
function listened() {
  const heard: string[] = [];
  const lifecycle = new Lifecycle(
    gate,
    { by: 'nobody' },
    { creak: () => heard.push('creak'), slam: () => heard.push('slam') },
  );
  const leave = lifecycle.subscribe(() => heard.push(lifecycle.getSnapshot().value));
  return { lifecycle, heard, leave };
}

describe('a lifecycle', () => {
  it('follows the table, runs the effects and informs its listeners', () => {
    const { lifecycle, heard } = listened();
    lifecycle.send('pushed', { by: 'the wind' });
    expect(lifecycle.hasTag('passable')).toBe(true);
    lifecycle.send('pushed');
    lifecycle.send('burnt');
    expect(heard).toEqual(['creak', 'open', 'slam', 'creak', 'open', 'slam', 'gone']);
    expect(lifecycle.getSnapshot()).toEqual({ value: 'gone', context: { by: 'the wind' } });
  });

  it('ignores changes of the context with ignored events, and after its end', () => {
    const { lifecycle, heard } = listened();
    const before = lifecycle.getSnapshot();
    lifecycle.send('knocked', { by: 'the postman' });
    expect(lifecycle.getSnapshot()).toBe(before);
    lifecycle.send('burnt');
    lifecycle.send('pushed', { by: 'the firemen' });
    expect(lifecycle.getSnapshot()).toEqual({ value: 'gone', context: { by: 'nobody' } });
    expect(heard).toEqual(['gone']);
  });

  it('informs no listener that has unsubscribed', () => {
    const { lifecycle, heard, leave } = listened();
    leave();
    lifecycle.send('burnt');
    expect(heard).toEqual([]);
  });

  it('compiles only with an entry for each event in each state', () => {
    type Rows = Machine<Gate, GateEvent>['states'];
    const on = { knocked: 'ignored', pushed: 'open', burnt: 'gone' } as const;
    const shut = { on };
    const gone = { type: 'final' } as const;
    const whole: Rows = { shut, open: { on }, gone };
    // @ts-expect-error a state is missing
    const noState: Rows = { shut, gone };
    const { burnt: _, ...silent } = on;
    // @ts-expect-error an event is missing
    const noEvent: Rows = { shut, open: { on: silent }, gone };
    const strange = { ...on, burnt: 'ashes' } as const;
    // @ts-expect-error there is no such state
    const noTarget: Rows = { shut, open: { on: strange }, gone };
    expect([whole, noState, noEvent, noTarget]).toHaveLength(4);
  });
});

/** The state after each event, with the effects that were run. */
function walk<State extends string, Event extends string, Effect extends string>(
  machine: Machine<State, Event, Effect, never>,
  events: readonly Event[],
): readonly string[] {
  let run: string[] = [];
  const effects = new Proxy({} as Record<Effect, () => void>, {
    get: (_, name) => () => run.push(String(name)),
  });
  const lifecycle = new Lifecycle(machine, {}, effects);
  return events.map((event) => {
    run = [];
    lifecycle.send(event);
    return [lifecycle.getSnapshot().value, ...run].join(' ');
  });
}

describe('the cluster', () => {
  const afterwards = (...events: ClusterEvent[]) => walk(clusterMachine, events).at(-1);

  it('is connected from the first connection to the last', () => {
    expect(
      walk(clusterMachine, [
        'connection.attempted',
        'connection.opened',
        'connection.attempted',
        'connections.lost',
        'connection.attempted',
        'brokers.unreachable',
        'connection.attempted',
        'connection.opened',
        'client.closed',
        'connection.opened',
      ]),
    ).toEqual([
      'connecting',
      'connected',
      'connected',
      'idle',
      'connecting',
      'unreachable',
      'unreachable',
      'connected',
      'closed',
      'closed',
    ]);
  });

  it('can be closed at any time', () => {
    expect(afterwards('client.closed')).toBe('closed');
    expect(afterwards('connection.attempted', 'client.closed')).toBe('closed');
    expect(afterwards('brokers.unreachable', 'client.closed')).toBe('closed');
  });
});

describe('a producer', () => {
  const statesAfter = (...events: ProducerEvent[]) => walk(producerMachine as never, events);

  it('asks for a producer id when it needs one, with pauses after failures', () => {
    expect(
      statesAfter(
        'identity.lost',
        'identity.needed',
        'identity.needed',
        'identity.postponed',
        'identity.needed',
        'pause.elapsed',
        'identity.given',
        'identity.lost',
      ),
    ).toEqual([
      'idle',
      'initialising requestIdentity',
      'initialising',
      'backingOff startPause',
      'backingOff',
      'initialising cancelPause requestIdentity',
      'ready sendWhatIsReady',
      'initialising requestIdentity',
    ]);
  });

  it('sends accepted records before it closes, with a new producer id if necessary', () => {
    expect(
      statesAfter(
        'identity.needed',
        'identity.postponed',
        'close.requested',
        'identity.needed',
        'identity.postponed',
        'close.requested',
        'pause.elapsed',
        'identity.given',
        'identity.lost',
        'identity.given',
        'batches.settled',
        'producer.fenced',
      ),
    ).toEqual([
      'initialising requestIdentity',
      'backingOff startPause',
      'draining cancelPause sendWhatIsReady',
      'drainingInitialising requestIdentity',
      'drainingBackingOff startPause',
      'drainingBackingOff',
      'drainingInitialising cancelPause requestIdentity',
      'draining sendWhatIsReady',
      'drainingInitialising requestIdentity',
      'draining sendWhatIsReady',
      'closed',
      'closed',
    ]);
  });

  it('stays fenced until it is closed', () => {
    const fenced = ['fenced failEverything', 'fenced', 'closed'];
    const end = ['producer.fenced', 'identity.given', 'close.requested'] as const;
    expect(statesAfter(...end)).toEqual(fenced);
    expect(statesAfter('identity.needed', ...end).slice(-3)).toEqual(fenced);
    expect(statesAfter('close.requested', ...end).slice(-3)).toEqual(fenced);
    expect(statesAfter('close.requested', 'identity.needed', ...end).slice(-3)).toEqual(fenced);
    // No timer is left behind.
    expect(statesAfter('identity.needed', 'identity.postponed', ...end).slice(-3)).toEqual([
      'fenced cancelPause failEverything',
      ...fenced.slice(1),
    ]);
  });

  it('can close while it waits for a producer id', () => {
    expect(statesAfter('close.requested', 'identity.needed', 'batches.settled').at(-1)).toBe(
      'closed',
    );
  });
});
