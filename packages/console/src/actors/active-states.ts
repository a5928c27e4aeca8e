/**
 * The web console draws a broker's state machines as statecharts. This module finds a machine's active states, and the
 * transitions that are possible from them.
 */
import type { StateShape, StateValue } from '@odradek/client/actors';

export const activePaths = (value: StateValue, within = ''): readonly string[] => {
  const at = (key: string): string => (within === '' ? key : `${within}.${key}`);
  if (typeof value === 'string') return [at(value)];
  return Object.entries(value).flatMap(([key, inner]) => [at(key), ...activePaths(inner, at(key))]);
};

/** Formats the innermost active states: "follower.fetching", or "a.b + c.d" for parallel states. */
export const stateName = (value: StateValue): string => {
  const paths = activePaths(value);
  return paths.filter((path) => !paths.some((other) => other.startsWith(`${path}.`))).join(' + ');
};

export interface Transition {
  readonly from: string;
  readonly event: string;
  readonly guard: string | null;
  readonly targets: readonly string[];
}

/**
 * Returns the transitions that are possible now. Those of the innermost states come first, those of the whole state
 * machine last.
 */
export const transitionsFrom = (
  root: StateShape,
  active: readonly string[],
): readonly Transition[] => {
  const found: Transition[] = [];
  const visit = (state: StateShape): void => {
    for (const child of state.states) if (active.includes(child.path)) visit(child);
    for (const transition of state.transitions) found.push({ from: state.path, ...transition });
  };
  visit(root);
  return found;
};
