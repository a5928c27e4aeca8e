/** Options of every command that connects to a cluster. */
import type { Command } from 'commander';
import { positive } from '../arguments/arguments.ts';
import { BROKERS_DEFAULT, TIMEOUT_SECONDS_DEFAULT } from './settings.ts';
import type { ConnectOptions } from './settings.ts';

export type { ConnectOptions } from './settings.ts';

/** Options of the commands that connect to a cluster and print a result. */
export interface ClientOptions extends ConnectOptions {
  readonly json?: boolean;
}

const withLoginOptions = (command: Command): Command =>
  command
    .option(
      '--command-config <file>',
      'Kafka properties file with connection settings, such as security.protocol',
    )
    .option('--tls', 'connect over TLS')
    .option('--ca <file>', "CA certificate for verifying the brokers' certificates; implies --tls")
    .option(
      '--user <name>',
      'log in as this user; asks for the password unless ODRADEK_PASSWORD is set',
    )
    .option(
      '--sasl-mechanism <name>',
      'PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER (default: SCRAM-SHA-256)',
    )
    .option('--password-stdin', 'read the password of --user from the first line of stdin');

export const withConnectOptions = (command: Command): Command =>
  withLoginOptions(command)
    .option(
      '-b, --brokers <address,...>',
      `brokers to connect to: host:port or ws://host:port/kafka (default: ODRADEK_BROKERS, or ${BROKERS_DEFAULT})`,
    )
    .option(
      '--timeout <seconds>',
      `time limit of an operation, including its retries (default: ODRADEK_TIMEOUT, or ${TIMEOUT_SECONDS_DEFAULT})`,
      positive,
    );

const withJsonOption = (command: Command): Command =>
  command.option('--json', 'print JSON, one object per line');

export const withClientOptions = (command: Command): Command =>
  withJsonOption(withConnectOptions(command));
