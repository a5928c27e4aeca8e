import { describeClientQuotas } from './48-describe-client-quotas.ts';
import { alterClientQuotas } from './49-alter-client-quotas.ts';

export const quotasHandlers = [describeClientQuotas, alterClientQuotas] as const;
