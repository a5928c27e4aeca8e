import { isFileRequest, servedBelow } from '@odradek/http';
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { ObjectNamespace, RouteOptions } from './api.ts';
import { refusal } from './runtime.ts';

export const DEFAULT_PATH = '/bus';

const ROUTE_OPTIONS: OptionTable<RouteOptions> = { tenant: 'function', path: 'string' };

/**
 * Passes the requests of pages, streams and files to the object of their tenant. Returns undefined for all other requests.
 *
 * @example
 * ```js
 * import { route } from 'odradek/edge';
 *
 * export default {
 *   fetch: (request, env) =>
 *     route(request, env.TENANTS, { tenant: () => 'everybody' }) ?? env.ASSETS.fetch(request),
 * };
 * ```
 */
export function route<Id>(
  request: Request,
  objects: ObjectNamespace<Id>,
  options: RouteOptions,
): Promise<Response> | undefined {
  checkOptions('route', options, ROUTE_OPTIONS);
  const { tenant, path = DEFAULT_PATH } = options;
  const { pathname } = new URL(request.url);
  if (pathname !== path && !servedBelow(path)(pathname) && !isFileRequest(path, request))
    return undefined;
  return Promise.resolve(tenant(request)).then((name) =>
    typeof name === 'string' && name !== ''
      ? objects.get(objects.idFromName(name)).fetch(request)
      : refusal(404, 'there is no such tenant'),
  );
}
