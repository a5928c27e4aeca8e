import type { OptionTable } from '@odradek/ports/options';
import type { SaslOptions } from './options.ts';

export const SASL_OPTIONS: OptionTable<SaslOptions> = {
  mechanism: 'string',
  username: 'string',
  password: 'string',
  token: 'function',
  timeoutMs: 'numeric',
  renewBeforeMs: 'numeric',
};
