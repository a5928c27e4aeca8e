/** Lists the APIs that a gateway serves. A gateway is a proxy between Kafka clients and the brokers of a cluster. */
import { handlers } from '../parts/handlers.ts';
import type { Handler } from '../handlers/handler.ts';
import { ROUTES, type Route } from './routes.ts';
import type { ApiTable } from '../service-interfaces.ts';
import { unservedHandlers } from '../parts/administration/index.ts';

/** The client's connection answers the SASL requests of a login itself. Their handlers refuse all others. */
const outsideOfLogin: Route = (_, { api, request, context }) =>
  api.handle(undefined as never, request as never, context);

export const routeOf: ReadonlyMap<string, Route> = new Map([
  ...Object.entries(ROUTES),
  ['SaslHandshake', outsideOfLogin],
  ['SaslAuthenticate', outsideOfLogin],
]);

export const servedApis: readonly Handler[] = handlers.filter(({ name }) => routeOf.has(name));

const byKey = new Map([...unservedHandlers, ...servedApis].map((it) => [it.key, it]));

/** A gateway has all its APIs from the start. */
export const apiTable: ApiTable = {
  advertised: servedApis,
  isServed: () => true,
  handlerOf: (key) => byKey.get(key),
  needFor: () => undefined,
  need: () => undefined,
};
