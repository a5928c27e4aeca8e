import type { OptionTable } from '@odradek/ports/options';

/** The options of `Bus.close`. */
export interface CloseOptions {
  /** How long to wait for running handlers, in milliseconds. The default is `closeTimeoutMs` of `connect`. */
  readonly timeoutMs?: number;
}

export const CLOSE_OPTIONS: OptionTable<CloseOptions> = { timeoutMs: 'numeric' };
