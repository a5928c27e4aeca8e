import type { OwnerContext } from '../owner/context.ts';
import type { Liveness } from '../servers/liveness.ts';
import type { Backend } from '../store/clients.ts';
import type { DefinitionLog } from '../store/definition-log.ts';

/** What all queues of a server share. */
export interface QueueParts extends Pick<
  OwnerContext,
  | 'servers'
  | 'clients'
  | 'publisher'
  | 'deadLetters'
  | 'pool'
  | 'clock'
  | 'work'
  | 'conversions'
  | 'logger'
> {
  readonly backend: Pick<Backend, 'rights'>;
  readonly definitions: DefinitionLog;
  readonly liveness: Liveness;
}
