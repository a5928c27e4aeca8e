/**
 * Decides from the HTTP headers Origin and Host whether a web page may connect to the WebSocket server. Without this
 * check, any website that a user visits could read or change the server's data.
 */
export type CheckResult =
  | { readonly allowed: true }
  | { readonly allowed: false; readonly reason: string };

export type OriginCheck = (origin: string | undefined, host: string | undefined) => CheckResult;

/**
 * Checks the Origin header, which names the page that sent the request. The same-origin policy does not apply to
 * WebSockets: any page can open one to this machine (CWE-1385). Programs other than browsers may connect without an
 * Origin. A check would not stop them, because they can send any Origin.
 *
 * Examples for `allowedOrigins`: 'https://app.example.com', 'http://localhost:5173', 'http://localhost:*' (any port),
 * '*' (all pages). Pages of the same origin are always allowed, unless `mustBeListed` is set.
 */
export function createOriginCheck(
  allowedOrigins: readonly string[],
  options: {
    readonly mustBeListed?: boolean;
    /** @deprecated Use mustBeListed. */
    readonly isListed?: boolean;
  } = {},
): OriginCheck {
  const mustBeListed = options.mustBeListed ?? options.isListed ?? false;
  const allowsAll = allowedOrigins.includes('*');
  const origins = allowedOrigins.filter((origin) => origin !== '*');
  const listed = new Set(origins.filter((origin) => !hasAnyPort(origin)).map(parseOrigin));
  const withAnyPort = new Set(
    origins.filter(hasAnyPort).map((origin) => parseOrigin(origin.slice(0, -ANY_PORT.length))),
  );
  return (origin, host) => {
    if (origin === undefined || allowsAll) return allowed;
    const normalized = normalizeOrigin(origin);
    if (normalized === undefined) return refused(`the Origin ${quote(origin)} is not valid`);
    if (listed.has(normalized) || withAnyPort.has(withoutPort(normalized))) return allowed;
    if (!mustBeListed && isSameOrigin(normalized, host)) return allowed;
    return refused(`the Origin ${quote(origin)} is not one of the allowed origins`);
  };
}

const ANY_PORT = ':*';

const hasAnyPort = (origin: string): boolean => origin.endsWith(ANY_PORT);

const withoutPort = (origin: string): string => origin.replace(/:\d+$/, '');

export type HostCheck = (host: string | undefined) => CheckResult;

/**
 * Checks the Host header. An attacker can let the name of a foreign page point to this machine (DNS rebinding). For the
 * browser, the page and this server then have the same origin. But the Host header still contains the foreign name.
 *
 * So the Host must be an IP address, localhost, `boundHost` or one of `allowedHosts`. An IP address is safe, because DNS
 * rebinding needs a name. In `allowedHosts`, '.example.org' stands for all names below this one, and '*' for all names.
 */
export function createHostCheck(
  boundHost: string,
  allowedHosts: readonly string[] = [],
): HostCheck {
  if (allowedHosts.includes('*')) return () => allowed;
  const names = ['localhost', '.localhost', boundHost, ...allowedHosts].map((name) =>
    name.toLowerCase(),
  );
  const isListed = (name: string): boolean =>
    names.some((listed) => (listed.startsWith('.') ? name.endsWith(listed) : name === listed));
  return (host) => {
    const name = host === undefined ? undefined : hostName(host);
    if (name === undefined) return refused(`the Host ${quote(host ?? '')} is not valid`);
    if (isAddress(name) || isListed(name)) return allowed;
    return refused(
      `the Host ${quote(host ?? '')} is not localhost, an IP address or an advertised name: add it to odradek.http.allowed.hosts`,
    );
  };
}

/**
 * Checks the origin of a page that comes with an app's cookies. It must be listed, or be the server's own.
 *
 * - Behind a proxy, the own host may be in X-Forwarded-Host. A page cannot set that header.
 * - Without TLS, a name proves nothing: it may be rebound (see createHostCheck), and anybody on the network can serve a
 *   page under it. So an own origin with `http:` must have an IP address, localhost or one of `allowedHosts`.
 */
export function createAppOriginCheck(
  origins: readonly string[],
  allowedHosts: readonly string[],
): (headers: Readonly<Record<string, string | string[] | undefined>>) => CheckResult {
  const checkListed = createOriginCheck(origins, { mustBeListed: true });
  const checkHost = createHostCheck('localhost', allowedHosts);
  return (headers) => {
    const [origin, host, forwarded] = ['origin', 'host', 'x-forwarded-host'].map((name) =>
      headers[name]?.toString(),
    );
    if (hostName(host ?? '') === undefined)
      return refused(`the Host ${quote(host ?? '')} is not valid`);
    if (origin === undefined || checkListed(origin, host).allowed) return allowed;
    const normalized = normalizeOrigin(origin) ?? '';
    const own = [host, forwarded?.split(',', 1)[0]!.trim()].find((it) =>
      isSameOrigin(normalized, it),
    );
    const remedy = "add it to the app's `origins`";
    if (own === undefined)
      return refused(
        `the Origin ${quote(origin)} does not match the Host ${quote(host!)}: if it is your page, ${remedy}, or let your proxy pass on Host or X-Forwarded-Host with the port`,
      );
    return normalized.startsWith('https:') || checkHost(own).allowed
      ? allowed
      : refused(`the Origin ${quote(origin)} has a name but no TLS: use https, or ${remedy}`);
  };
}

export function isLoopback(host: string): boolean {
  const name = hostName(host.includes(':') && !host.startsWith('[') ? `[${host}]` : host);
  return (
    name === 'localhost' ||
    name === '[::1]' ||
    (name !== undefined && /^127\.\d+\.\d+\.\d+$/.test(name))
  );
}

const allowed: CheckResult = { allowed: true };

function refused(reason: string): CheckResult {
  return { allowed: false, reason };
}

function parseOrigin(origin: string): string {
  const normalized = normalizeOrigin(origin);
  if (normalized === undefined) {
    throw new RangeError(
      `${quote(origin)} is not an origin: use scheme, host and, if it is not the default, port, for example https://app.example.com`,
    );
  }
  return normalized;
}

/** Returns scheme, host and port in lower case, without the default port. Undefined if `origin` is not valid. */
function normalizeOrigin(origin: string): string | undefined {
  const url = URL.canParse(origin) ? new URL(origin) : undefined;
  if (url === undefined || url.host === '' || url.username !== '' || url.password !== '')
    return undefined;
  if ((url.pathname !== '/' && url.pathname !== '') || url.search !== '' || url.hash !== '')
    return undefined;
  return `${url.protocol}//${url.host}`;
}

function isSameOrigin(origin: string, host: string | undefined): boolean {
  if (host === undefined) return false;
  const scheme = origin.slice(0, origin.indexOf('//'));
  return (
    (scheme === 'http:' || scheme === 'https:') && normalizeOrigin(`${scheme}//${host}`) === origin
  );
}

/** Nearly all requests have the same Host, and this parses it three times. */
let lastHost: { readonly host: string; readonly name: string | undefined } | undefined;

function hostName(host: string): string | undefined {
  if (host !== lastHost?.host) {
    const normalized = normalizeOrigin(`http://${host}`);
    lastHost = { host, name: normalized === undefined ? undefined : new URL(normalized).hostname };
  }
  return lastHost.name;
}

/** The URL parser writes IP addresses as dotted decimals, or as IPv6 in brackets. */
function isAddress(name: string): boolean {
  return name.startsWith('[') || /^\d+\.\d+\.\d+\.\d+$/.test(name);
}

/** Prepares text of a client for a log message: short, and on one line. */
function quote(text: string): string {
  return JSON.stringify(text.length > 100 ? `${text.slice(0, 100)}...` : text);
}
