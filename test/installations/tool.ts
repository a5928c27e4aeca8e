/**
 * Types for the checks in this folder. Each check tests whether the `odradek` package works with one tool: a runtime, a
 * bundler or a test runner.
 */
import type { Installation } from './installation.ts';

export type Outcome =
  | { readonly works: boolean; readonly error?: string }
  /** The tool cannot do this, for the given reason. */
  | { readonly reason: string };

export interface Support {
  readonly client: Outcome;
  readonly bus: Outcome;
  readonly broker: Outcome;
}

export interface Tool {
  readonly name: string;
  /** The packages that `npm install` needs for the tool. */
  readonly packages: readonly string[];
  /** `broker` is the address for WebSocket connections, for example "127.0.0.1:9094". */
  check(installation: Installation, broker: string): Promise<Support>;
}
