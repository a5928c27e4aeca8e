/**
 * Reads the configuration of a single listener. A setting can be specified at up to three levels, and the most specific
 * one takes precedence:
 *
 *   listener.name.<listener>.<mechanism>.<key>   for one SASL mechanism of the listener
 *   listener.name.<listener>.<key>               for the listener
 *   <key>                                        for all listeners
 *
 * The names of the listener and the mechanism are in lower case.
 */
import { brokerKeys, isBrokerKey } from './broker-keys.ts';
import type { BrokerConfig, BrokerKey } from './broker-keys.ts';
import type { ConfigKey, ConfigValue } from './key.ts';
import { parseValue } from './value.ts';

export const LISTENER_PREFIX = 'listener.name.';
const MECHANISMS = ['gssapi', 'plain', 'scram-sha-256', 'scram-sha-512', 'oauthbearer'];

export interface ListenerKey {
  readonly listener: string;
  /** Undefined for an entry that applies to all mechanisms. */
  readonly mechanism: string | undefined;
  readonly key: string;
}

/** Undefined for a key that does not begin with `listener.name.<listener>.`. */
export function parseListenerKey(name: string): ListenerKey | undefined {
  const [, listener, rest] = /^listener\.name\.([^.]+)\.(.+)$/.exec(name) ?? [];
  if (listener === undefined || rest === undefined) return undefined;
  const mechanism = MECHANISMS.find((it) => rest.startsWith(`${it}.`));
  return {
    listener,
    mechanism,
    key: mechanism === undefined ? rest : rest.slice(mechanism.length + 1),
  };
}

export const isPerListener = (key: string): key is BrokerKey =>
  isBrokerKey(key) && (brokerKeys[key] as ConfigKey).isPerListener;

/** The key that an entry sets, for all listeners or for one. Undefined for an unknown key. */
export function keyBehind(name: string): BrokerKey | undefined {
  if (isBrokerKey(name)) return name;
  const key = parseListenerKey(name)?.key ?? '';
  return isPerListener(key) ? key : undefined;
}

/** The configuration of one listener, and of one SASL mechanism on it. `entries` are texts by their whole key. */
export function configOfListener(
  config: BrokerConfig,
  entries: ReadonlyMap<string, string>,
  listener: string,
  mechanism?: string,
): BrokerConfig {
  const values: Record<string, ConfigValue> = { ...config };
  const prefix = `${LISTENER_PREFIX}${listener.toLowerCase()}.`;
  const prefixes = [
    prefix,
    ...(mechanism === undefined ? [] : [`${prefix}${mechanism.toLowerCase()}.`]),
  ];
  for (const start of prefixes)
    for (const [name, text] of entries) {
      const key = name.startsWith(start) ? name.slice(start.length) : '';
      const parsed = isPerListener(key) ? parseValue(brokerKeys[key], text) : undefined;
      if (parsed?.ok) values[key] = parsed.value;
    }
  return values as BrokerConfig;
}
