import type { Part } from '../../lifecycle/part.ts';
import { quotasHandlers } from './handlers/index.ts';
import type { BrokerServices } from '../../services.ts';
import type { MetricFamily } from '@odradek/ports/metric-types';
import type { Quotas } from '../../quotas/client-quota.ts';
import { ClientQuotas } from './client-quotas.ts';
import { limitMutations } from './mutations.ts';
import { throttleTimeOf } from './throttle.ts';

export type QuotaNeeds = Pick<BrokerServices, 'clock' | 'image' | 'settings'>;

export const quotasPart = {
  handlers: quotasHandlers,
  start(services: QuotaNeeds) {
    const measured = new ClientQuotas(services);
    const quotas: Quotas = {
      of: (principal, clientId) => measured.of(principal, clientId),
      limitMutations: (...request) => limitMutations(services, ...request),
      throttleTimeOf,
    };
    return { services: { quotas }, metrics: () => [throttledFamily(measured)] };
  },
} satisfies Part<QuotaNeeds>;

const throttledFamily = ({ throttledTime }: ClientQuotas): MetricFamily => ({
  name: 'kafka_client_throttled_seconds_total',
  help: 'Time for which the broker did not read the requests of clients over their quota, by user and client id',
  type: 'counter',
  samples: throttledTime.clients.map(({ user, clientId, throttledMs }) => ({
    labels: { user, client_id: clientId },
    value: throttledMs / 1000,
  })),
});
