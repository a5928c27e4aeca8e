/** Decides which pages may send requests. Programs are left to `authenticate`. */
import {
  createAppOriginCheck,
  createHostCheck,
  createOriginCheck,
  type CheckResult,
} from '@odradek/transport/request-check';
import type { Exchange } from './exchange.ts';

type Head = Pick<Exchange, 'method' | 'host' | 'isEncrypted' | 'header'>;

/** The values of Sec-Fetch-Dest with which a browser would run a stream as code of the app. */
const RUNS = /script|worker|worklet|style|xslt|manifest/;

const headersOf = ({ host }: Pick<Head, 'host'>, header: (name: string) => string | undefined) => ({
  host,
  origin: header('origin'),
  'x-forwarded-host': header('x-forwarded-host'),
});

/** The check of a page's WebSocket, for a host that has a `Request`. Throws RangeError for an invalid origin. */
export function createUpgradeCheck(
  origins: readonly string[],
  allowedHosts: readonly string[],
): (request: Request) => CheckResult {
  const check = createAppOriginCheck(origins, allowedHosts);
  return ({ url, headers }) =>
    check(headersOf(new URL(url), (name) => headers.get(name) ?? undefined));
}

/**
 * Returns the reason for a refusal. A browser sends `Origin` with every request but two kinds of GET and HEAD:
 *
 * - Those of another site's images, scripts and links. `Sec-Fetch-Site` shows them. Without TLS that header is missing,
 *   and `Cross-Origin-Resource-Policy` keeps the answer from the page.
 * - Those of a page with the same origin, whose name may be rebound to this server. Such a page looks like a program,
 *   and can set `X-Forwarded-Proto`. But it has no TLS, so it cannot send `Sec-Fetch-Site`.
 *
 * Both pass if they have a ticket for a file, which only an allowed page can get. The route verifies it.
 */
export function createRequestCheck(
  origins: readonly string[],
  allowedHosts: readonly string[],
): (request: Head, hasTicket?: boolean) => string | undefined {
  const checkOrigin = createAppOriginCheck(origins, allowedHosts);
  const checkListed = createOriginCheck(origins, { mustBeListed: true });
  const checkHost = createHostCheck('localhost', allowedHosts);
  return (request, hasTicket = false) => {
    const { method, host } = request;
    const headers = headersOf(request, (name) => request.header(name));
    const ofOrigin = checkOrigin(headers);
    if (!ofOrigin.allowed) return ofOrigin.reason;
    if (RUNS.test(request.header('sec-fetch-dest') ?? request.header('service-worker') ?? ''))
      return 'a stream cannot be loaded as a script or a style';
    if (headers.origin !== undefined || hasTicket) return undefined;
    const site = request.header('sec-fetch-site');
    if (site !== undefined)
      return site === 'same-origin' || site === 'none'
        ? undefined
        : 'a page of another origin must send the header Origin: use fetch or EventSource';
    if (request.isEncrypted || (method !== 'GET' && method !== 'HEAD')) return undefined;
    const ofHost = checkHost(host);
    return ofHost.allowed ||
      ['https', 'http'].some((scheme) => checkListed(`${scheme}://${host}`, host).allowed)
      ? undefined
      : `${ofHost.reason}, or its origin to the app's \`origins\``;
  };
}
