import type { Clock, Logger, WorkSlices } from '@odradek/ports';
import type { Conversions } from '../conversions.ts';
import type { AmqpError } from '../errors.ts';
import type { DeadLetterQueue } from '../jms/dead-letter-queue.ts';
import type { ServerLog } from '../servers/server-log.ts';
import type { Clients, User } from '../store/clients.ts';
import type { DefinitionLog } from '../store/definition-log.ts';
import type { Queue } from '../store/definitions.ts';
import type { Publisher } from '../store/publisher.ts';
import type { RecordPool } from './entry.ts';
import type { ToFront } from './letters.ts';

/** What the parts of a queue's owner share. */
export interface OwnerContext {
  readonly queue: Queue;
  readonly id: string;
  readonly epoch: number;
  readonly servers: ServerLog;
  readonly definitions: Pick<DefinitionLog, 'get'>;
  readonly clients: Clients;
  readonly publisher: Publisher;
  readonly deadLetters: Pick<DeadLetterQueue, 'serves' | 'store'>;
  readonly pool: RecordPool;
  readonly clock: Clock;
  readonly work: WorkSlices;
  readonly conversions: Conversions;
  readonly logger: Logger;
  /** The user with whose rights and quotas the owner reads: a consumer on its server, or else who has declared the queue. */
  readonly reader: () => User;
  readonly send: (run: string, letter: ToFront) => void;
  /** The owner cannot go on, or with `reader` not as this user. */
  readonly onError: (error: AmqpError, reader?: User) => void;
}
