import { silentLogger } from '@odradek/ports';
import { expect, it } from 'vitest';
import { settingsOf } from './settings.ts';

it('refuses a logger without `child` with a remedy', () => {
  const logger = { ...silentLogger, child: undefined as never };
  expect(() => settingsOf({ logger, hasApp: true })).toThrow('defineObject: `logger` needs');
});
