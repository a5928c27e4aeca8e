import type { OptionTable } from '@odradek/ports/options';
import type { ObjectOptions } from './api.ts';

export const OBJECT_OPTIONS: OptionTable<ObjectOptions> = {
  app: 'any',
  bucket: 'any',
  blobs: 'any',
  actors: 'list',
  path: 'string',
  config: 'record',
  address: 'string',
  sleepAfterMs: 'number',
  logger: ['object', 'function'],
};
