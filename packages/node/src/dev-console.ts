/**
 * The console for development has a listener of its own on 127.0.0.1. So neither the app's host nor a tunnel to the app's port
 * lets other machines reach it.
 */
import { formatListener, parseBrokerConfig, type ConfigEntry } from '@odradek/broker';
import { DEV_CONSOLE, ROOMS_ONLY, findPeerListener, isSecured } from '@odradek/broker/entrances';

/** A fixed port lets an open console find the broker again after a restart. If it is taken, the listener gets a free one. */
const PREFERRED_PORT = 9380;
const PROTOCOLS = 'listener.security.protocol.map';

/** Adds the listener, unless the broker does not look like one for development. */
export function withDevConsole(
  entries: readonly ConfigEntry[],
  warn: (message: string) => void,
): readonly ConfigEntry[] {
  const parsed = parseBrokerConfig(entries);
  const reason = whyNoDevConsole(parsed);
  if (reason !== undefined) {
    warn(`\`devConsole\` is ignored, because ${reason} (docs/operating/console.md)`);
    return entries;
  }
  const listener = formatListener({ ...DEV_CONSOLE, port: PREFERRED_PORT });
  const added = {
    listeners: [...parsed.config.listeners, listener].join(),
    [PROTOCOLS]: `${parsed.config[PROTOCOLS]},${DEV_CONSOLE.name}:WS`,
    [`listener.name.${DEV_CONSOLE.name.toLowerCase()}.${ROOMS_ONLY}`]: 'false',
  };
  const origin = 'devConsole';
  return [...entries, ...Object.entries(added).map(([key, value]) => ({ key, value, origin }))];
}

function whyNoDevConsole(parsed: ReturnType<typeof parseBrokerConfig>): string | undefined {
  if (process.env['NODE_ENV'] === 'production') return 'NODE_ENV is production';
  if (parsed.problems.some(({ severity }) => severity === 'error'))
    return 'the configuration is invalid';
  if (isSecured(parsed)) return 'it has no login, and this broker uses TLS, SASL or ACLs';
  if (findPeerListener(parsed) !== undefined) return 'this broker is a member of a cluster';
  return undefined;
}
