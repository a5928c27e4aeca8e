import { join } from 'node:path';
import type { BetterAuthOptions } from 'better-auth';
import type { Mutation } from 'odradek/app';
import type { EmbeddedBroker } from 'odradek/broker';

/**
 * Postgres has the accounts and the issues. Without it, SQLite has the accounts, and the broker has the issues. Each refuses
 * a data folder of the other, whose board has issues and people that it does not know.
 */
export interface Database {
  readonly accounts: BetterAuthOptions['database'];
  readonly mutations?: readonly Mutation[];
  /** Shows the issues on the board, until `stop`. */
  feed?(broker: EmbeddedBroker): Promise<{ stop(): Promise<void> }>;
  isReachable(): Promise<boolean>;
  close(): Promise<void>;
}

export const roomsFolderIn = (dataDir: string): string => join(dataDir, 'rooms');
export const sqliteFileIn = (dataDir: string): string => join(dataDir, 'accounts.sqlite');
