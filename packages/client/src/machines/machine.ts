/**
 * A minimal replacement for XState's `setup` function. It supports only `setup(...).createMachine(...)`. Importing
 * `setup` from XState would add more than a kilobyte to every web page that uses the client library.
 */
import { StateMachine } from 'xstate';
import type { createMachine, setup as xstateSetup } from 'xstate';

type Config = ConstructorParameters<typeof StateMachine>[0];
type Vocabulary = Parameters<typeof createMachine>[1];

export const setup = ((vocabulary: Vocabulary) => ({
  createMachine: (config: Config) => new StateMachine(config, vocabulary as never),
})) as unknown as typeof xstateSetup;
