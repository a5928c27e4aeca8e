/** Decides how long a client has to wait after a request, if the client is over its quota. */
import { ApiKey } from '@odradek/protocol';
import { NO_RESPONSE } from '../../handlers/handler.ts';
import type { ClientQuota, FinishedRequest } from '../../quotas/client-quota.ts';

export const throttleTimeOf = (
  quota: ClientQuota,
  { apiKey, requestBytes, workMs, answer }: FinishedRequest,
): number => {
  const { throttleTimeMs = 0 } = Object(answer) as { readonly throttleTimeMs?: number };
  return Math.max(
    throttleTimeMs,
    apiKey === ApiKey.Produce ? quota.produced(requestBytes) : 0,
    // As in Apache Kafka, the work for a produce request with acks=0 does not count.
    answer === NO_RESPONSE ? 0 : quota.worked(workMs),
  );
};
