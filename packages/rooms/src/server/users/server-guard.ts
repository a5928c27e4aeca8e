/** Creates the guard through which a room server calls the app's rules and mutations. */
import type { AsyncContext, Clock, Logger } from '@odradek/ports';
import { LearningPauses, learnOtherCode } from '../../refusals/other-code.ts';
import { RefusalGuard } from '../../refusals/refusal-guard.ts';
import { createStackContext } from '../../refusals/stack-context.ts';
import type { Trace } from '../../refusals/tracer.ts';

export function createServerGuard(
  clock: Clock,
  logger: Logger,
  ofHost: AsyncContext<Trace> | undefined,
  ruleTimeoutMs: number,
): RefusalGuard {
  const lateContext = createStackContext<Trace>();
  // Where the host shows which runs a callback continues, other code casts no lasting doubt.
  const pauses = ofHost?.watch ? undefined : new LearningPauses(clock, ruleTimeoutMs);
  return new RefusalGuard({
    clock,
    contexts: { context: ofHost ?? lateContext, isReliable: ofHost !== undefined, lateContext },
    pauses,
    onDoubt(doubtedMs) {
      learnOtherCode();
      pauses?.begin(doubtedMs);
    },
    onDropped(subject, reason) {
      logger.warn(
        'a rule or a mutation has called refuse() without returning it. Its call is refused all the same: write `return refuse(…)`, and call it only when the call must be refused',
        { name: (subject as { readonly name?: string }).name, reason },
      );
    },
  });
}
