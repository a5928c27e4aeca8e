/** Lists the APIs that a gateway serves. A gateway is a proxy between Kafka clients and the brokers of a cluster. */
import { handlers } from '../handlers/index.ts';
import type { Handler } from '../handlers/handler.ts';
import { ROUTES, type Route } from './routes.ts';

export const routeOf: ReadonlyMap<string, Route> = new Map(Object.entries(ROUTES));

/** The SASL requests have no route, because the client's connection answers them itself. */
export const servedApis: readonly Handler[] = handlers.filter(
  ({ name }) => routeOf.has(name) || name.startsWith('Sasl'),
);
