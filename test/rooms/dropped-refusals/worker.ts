/** Runs crowds in workerd. */
import { createEdgeAsyncContext } from '../../../packages/edge/src/async-context.ts';
import type { Trace } from '../../../packages/rooms/src/refusals/tracer.ts';
import { guardWith, runCrowd } from './crowd.ts';

export default {
  async fetch(): Promise<Response> {
    const context = createEdgeAsyncContext<Trace>();
    const wrong: string[] = [];
    for (let seed = 1; seed <= 8; seed++)
      wrong.push(...(await runCrowd(guardWith(context).guard, seed)));
    return Response.json({ hasContext: context !== undefined, wrong });
  },
};
