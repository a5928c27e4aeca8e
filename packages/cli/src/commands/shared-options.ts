/** Options that the definitions of several commands have. */
import { Option } from 'commander';
import { oneOf } from '../arguments/arguments.ts';
import type { ClientOptions } from '../connection/connect-options.ts';
import { LOG_LEVELS } from './up/options.ts';

export interface DeleteOptions extends ClientOptions {
  readonly yes?: boolean;
}

export const yesOption = (): Option =>
  new Option(
    '-y, --yes',
    'delete without asking for confirmation (the default without a terminal)',
  );

export const logLevelOption = (): Option =>
  new Option(
    '--log-level <level>',
    `lowest level of messages to log: ${LOG_LEVELS.join(', ')} (default: ODRADEK_LOG_LEVEL, or info)`,
  ).argParser(oneOf(LOG_LEVELS));

export const appOption = (): Option =>
  new Option('--app <file>', 'serve the rooms of the app that this module exports, at /bus');
