/**
 * Reads the broker's configuration from environment variables. Besides Odradek's own variables, it accepts those of
 * Kafka's container images.
 *
 *   Variable                     Configuration key
 *   ODRADEK_LOG_RETENTION_MS     log.retention.ms
 *   ODRADEK_MAX_GROUPS           odradek.max.groups (the variable does not repeat "odradek")
 *   KAFKA_LOG_RETENTION_MS       log.retention.ms
 *   KAFKA_CFG_LOG_RETENTION_MS   log.retention.ms
 */
import type { ConfigEntry } from './broker-config.ts';
import { brokerKeys } from './broker-keys.ts';

const EXPLICIT = 'KAFKA_CFG_';
/** Applications also use this prefix for their own settings. So unknown keys with this prefix are ignored. */
const SHARED = 'KAFKA_';

/** A variable that begins with ODRADEK_ and names no key is refused, unless `exceptions` contains the variable. */
export function parseEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
  exceptions: readonly string[] = [],
): readonly ConfigEntry[] {
  const keys = new Map(Object.keys(brokerKeys).map((key) => [variableName(key), key]));
  const set = Object.entries(environment).flatMap(([name, value]) =>
    value === undefined ? [] : [{ name, value }],
  );
  const kafkaEntries = set
    .filter(({ name }) => name.startsWith(SHARED))
    .map(({ name, value }): ConfigEntry => {
      const isExplicit = name.startsWith(EXPLICIT);
      const key = keyOfContainerVariable(name.slice((isExplicit ? EXPLICIT : SHARED).length));
      return { key, value, origin: name, ...(!isExplicit && { isShared: true }) };
    });
  const odradekEntries = set
    .filter(({ name }) => name.startsWith('ODRADEK_') && !exceptions.includes(name))
    .map(({ name, value }) => ({ key: keys.get(name) ?? keyLike(name), value, origin: name }));
  return [...kafkaEntries, ...odradekEntries];
}

const variableName = (key: string): string =>
  `ODRADEK_${key
    .replace(/^odradek\./, '')
    .replaceAll('.', '_')
    .toUpperCase()}`;

const keyLike = (name: string): string =>
  name.slice('ODRADEK_'.length).toLowerCase().replaceAll('_', '.');

/** In the variables of Kafka's container images, _ stands for a dot, __ for _ and ___ for -. */
const keyOfContainerVariable = (name: string): string =>
  name.toLowerCase().replaceAll(/_{1,3}/g, (signs) => ['.', '_', '-'][signs.length - 1]!);
