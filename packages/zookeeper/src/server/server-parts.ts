/** Declares the state and the services that are shared by all connections to one ZooKeeper server. */
import type { WorkSlices } from '@odradek/ports';
import type { Traffic } from '../monitoring/traffic.ts';
import type { ZooKeeperOptions } from '../options.ts';
import type { ShortLivedCopies } from '../wire/short-lived.ts';
import type { LeaderLink } from './leader-link.ts';
import type { LocalParts } from './local-request.ts';
import type { Outstanding } from './request-queue.ts';

export interface ServerParts extends ZooKeeperOptions, LocalParts {
  readonly writeLink: LeaderLink;
  /** Renewals of sessions have their own link, so that they never wait for the disk. */
  readonly renewalLink: LeaderLink;
  readonly work: WorkSlices;
  /** The responses and events that clients have not read yet. */
  readonly unsent: { bytes: number };
  readonly outstanding: Outstanding;
  /** The sessions that are connected to this server, by id. */
  readonly sessions: Map<number, { ended(reason: string): void }>;
  readonly copies: ShortLivedCopies;
  readonly traffic: Traffic;
  /** Returns the response to a four-letter word. */
  readonly answerWord: (word: string) => string;
}
