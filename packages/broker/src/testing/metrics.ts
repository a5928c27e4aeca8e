import type { Broker } from '../broker.ts';

/** The sum of a counter or a gauge. With `api`, only the samples of this API count. */
export function metricOf(broker: Pick<Broker, 'metrics'>, name: string, api?: string): number {
  let sum = 0;
  for (const it of broker.metrics().find((family) => family.name === name)!.samples)
    if ('value' in it && (api === undefined || it.labels['api'] === api)) sum += it.value;
  return sum;
}
