/** Finds the policy of a promise, a callback or an observable. */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode } from 'xstate';
import { checkNames } from '@odradek/ports/options';
import type { Durable, PromisePolicy } from '../kind.ts';
import { isMachine } from './tree.ts';

export interface Policy extends Required<PromisePolicy> {
  readonly name: string;
  readonly isPromise: boolean;
}

/** Only so many calls may hold a place in it at once. Without a limit of the app, the host has its own. */
export interface Lane {
  readonly name: string;
  readonly limit: number;
}

const DEFAULTS: Required<PromisePolicy> = {
  attempts: 1,
  backoffMs: 1000,
  backoffMaxMs: 60_000,
  isRetriable: () => true,
  concurrency: Infinity,
  crashesMax: 5,
  survivalMs: 60_000,
};
const UNLIMITED: readonly string[] = ['attempts', 'concurrency', 'crashesMax', 'survivalMs'];
const SUSPECT_LANES = 3;

export function policyOf({ options }: Durable, name: string, logic: AnyActorLogic): Policy {
  const isPromise = isPromiseLogic(logic);
  // A callback runs for as long as its state, so it is there at every crash.
  const common = isPromise ? options.promises?.['*'] : { crashesMax: Infinity };
  const given = Object.entries({ ...common, ...options.promises?.[name] });
  return {
    ...DEFAULTS,
    ...Object.fromEntries(given.filter(([, it]) => it !== undefined)),
    name,
    isPromise,
  };
}

/**
 * A crash ends innocent promises, too. So the nearer they are to being set aside, the fewer run together: a hundred,
 * ten, and at last one.
 */
export function lanesOf({ name, concurrency, crashesMax }: Policy, crashes: number): Lane[] {
  const own = { name, limit: concurrency };
  const left = crashesMax - crashes;
  if (crashes === 0 || left > SUSPECT_LANES) return [own];
  return [{ name: `odradek.suspects.${left}`, limit: 10 ** (left - 1) }, own];
}

/** XState does not mark its kinds of logic. Only that of `fromPromise` ends with this event. */
function isPromiseLogic(logic: AnyActorLogic): boolean {
  if (typeof logic.config !== 'function') return false;
  let isPromise = promises.get(logic);
  if (isPromise === undefined) {
    try {
      const resolve = { type: 'xstate.promise.resolve' };
      const next = logic.transition({ status: 'active' }, resolve, {} as never) as {
        status: string;
      };
      isPromise = next.status === 'done';
    } catch {
      isPromise = false;
    }
    promises.set(logic, isPromise);
  }
  return isPromise;
}

const promises = /*@__PURE__*/ new WeakMap<AnyActorLogic, boolean>();

/** Only hosts check it, because a page's machine need not have the logic. Throws RangeError. */
export function checkPolicies({ name: kind, machine, options }: Durable): void {
  const names = namesIn(machine, new Set(['*']), new Set());
  checkNames(`${kind}: promises`, options.promises ?? {}, [...names]);
  for (const [name, policy] of Object.entries(options.promises ?? {})) {
    const subject = `${kind}: promises['${name}']`;
    checkNames(subject, policy, Object.keys(DEFAULTS));
    for (const [key, value = DEFAULTS[key as never]] of Object.entries(policy) as [
      string,
      number,
    ][]) {
      const isCount =
        value >= 1 &&
        (Number.isSafeInteger(value) || (value === Infinity && UNLIMITED.includes(key)));
      if (key === 'isRetriable' ? typeof value !== 'function' : !isCount)
        throw new RangeError(
          `${subject}.${key} must be ${key === 'isRetriable' ? 'a function' : 'a whole number from 1 on'}`,
        );
    }
  }
}

function namesIn(machine: AnyStateMachine, names: Set<string>, seen: Set<unknown>): Set<string> {
  const named = Object.entries(machine.implementations.actors) as [
    string,
    AnyActorLogic | undefined,
  ][];
  for (const [name, logic] of named) if (logic === undefined || !isMachine(logic)) names.add(name);
  for (const logic of [...named.map(([, it]) => it), ...inlineIn(machine.root)])
    if (typeof logic === 'object' && isMachine(logic) && !seen.has(logic))
      namesIn(logic, names, seen.add(logic));
  return names;
}

const inlineIn = ({ config, states }: AnyStateNode): AnyActorLogic[] => [
  ...[config.invoke ?? []].flat().map((it) => (it as { src: AnyActorLogic }).src),
  ...Object.values(states).flatMap(inlineIn),
];
