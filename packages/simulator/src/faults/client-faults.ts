/** Injects two kinds of fault into a simulation: killing a client and pausing a client. */
import type { FaultContext, Undo } from './fault-context.ts';

export function killClient({ randomness, clients, trace }: FaultContext): Undo {
  const client = randomness.pick(clients);
  if (client.process === undefined) return undefined;
  trace.milestone(client.process.name, 'is killed');
  client.kill();
  return () => {
    if (client.process === undefined) client.start();
  };
}

export function pauseClient(context: FaultContext): Undo {
  const client = context.randomness.pick(context.clients);
  return client.process === undefined || client.process.isPaused
    ? undefined
    : context.pauseClient(client);
}
