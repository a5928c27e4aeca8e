import type { OptionTable } from '@odradek/ports/options';
import type { SaslOptions } from './options.ts';

export const SASL_OPTIONS: OptionTable<SaslOptions> = {
  mechanism: 'string',
  // PLAIN turns both into text, so a number and the Buffer that `readFile` returns work.
  username: ['string', 'number', 'bytes'],
  password: ['string', 'number', 'bytes'],
  token: 'function',
  timeoutMs: 'numeric',
  renewBeforeMs: 'numeric',
};
