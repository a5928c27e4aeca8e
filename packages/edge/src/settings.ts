/** Checks the configuration of a broker at the edge, and makes its ports. They last across sleeps. */
import { parseBrokerConfig, type ConfigEntry, type ParsedBrokerConfig } from '@odradek/broker';
import { unhonouredInDurableObject } from '@odradek/broker/entrances';
import type { ClientHost } from '@odradek/client';
import { problemOfLogger, type Endpoint, type Logger } from '@odradek/ports';
import { HOSTED_ENDPOINT, createBrowserClientHost, createBrowserCrc32c } from '@odradek/web/host';
import { EDGE_CONFIG, withinBudget } from './budgets.ts';

export const SLEEP_AFTER_MS = 10_000;

export interface Settings {
  readonly entries: readonly ConfigEntry[];
  readonly parsed: ParsedBrokerConfig;
  readonly listener: Endpoint & { readonly name: string };
  readonly needsLogin: boolean;
  readonly host: ClientHost;
  readonly logger: Logger;
}

export interface SettingsOptions {
  readonly address?: string | undefined;
  readonly config?: Readonly<Record<string, string | number | boolean>> | undefined;
  readonly logger: Logger;
  readonly hasApp: boolean;
}

/** Throws RangeError. */
export function settingsOf({ address, config, logger, hasApp }: SettingsOptions): Settings {
  const origin = hasApp ? 'defineObject' : 'startBroker';
  const problem = problemOfLogger(logger);
  if (problem !== undefined) throw new RangeError(`${origin}: ${problem}`);
  const entries = Object.entries({ ...EDGE_CONFIG, ...config }).map(([key, value]) => ({
    key,
    value: String(value),
    origin,
  }));
  const parsed = { ...parseBrokerConfig(entries), hasApp };
  const errors = [
    ...unhonouredInDurableObject(parsed),
    ...parsed.problems.flatMap(({ severity, message }) => (severity === 'error' ? message : [])),
  ];
  if (errors.length > 0) throw new RangeError(errors.join('\n'));
  const withLogin = parsed.listeners.find(({ protocol }) => protocol === 'SASL_WS');
  const host = createBrowserClientHost({ secure: true, crc32c: createBrowserCrc32c() });
  return {
    entries,
    parsed,
    listener: {
      name: withLogin?.name ?? 'WS',
      ...(address === undefined ? HOSTED_ENDPOINT : endpointOf(address)),
    },
    needsLogin: withLogin !== undefined,
    host: {
      ...host,
      clock: { ...host.clock, isFrozenDuringWork: true },
      compression: withinBudget(host.compression),
    },
    logger,
  };
}

function endpointOf(address: string): Endpoint {
  const { hostname, port } = new URL(`https://${address}`);
  return { host: hostname, port: port === '' ? 443 : Number(port) };
}
