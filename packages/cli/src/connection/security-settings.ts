/**
 * Determines the TLS and login settings of a connection. Options such as `--tls` have the highest precedence, then
 * environment variables, then the user's configuration file. That file uses the same keys as Kafka's clients, such as
 * `security.protocol`, so Kafka's tools can read it too.
 */
import type { ConnectOptions, Setting, Settings } from './setting.ts';
import type { World } from '../host/world.ts';

const SECURITY_KEY = /^(security|sasl|ssl)\./;
const TRUSTSTORE = 'ssl.truststore.';

/** Keys whose values `odradek config print` does not print. */
export const isSecret = (key: string): boolean =>
  /password|secret|^sasl\.jaas\.config$|^ssl\.keystore\.key$/.test(key);

export function securityOf(
  written: ReadonlyMap<string, Setting>,
  options: ConnectOptions,
  environment: World['environment'],
): Pick<Settings, 'user' | 'security'> {
  const choose = (
    name: string,
    flag: string | undefined,
    option: string,
    variable: string,
  ): Setting | undefined => {
    const value = flag ?? environment[variable];
    if (value === undefined || value === '') return undefined;
    return { name, value, origin: flag === undefined ? variable : option };
  };
  const isTlsSet = options.tls === undefined ? undefined : String(options.tls);
  const tls = choose('tls', isTlsSet, '--tls', 'ODRADEK_TLS');
  const ca = choose(`${TRUSTSTORE}location`, options.ca, '--ca', 'ODRADEK_CA');
  const user = choose('user', options.user, '--user', 'ODRADEK_USER');
  const mechanism = choose(
    'sasl.mechanism',
    options.saslMechanism,
    '--sasl-mechanism',
    'ODRADEK_SASL_MECHANISM',
  );
  const security = new Map([...written].filter(([key]) => SECURITY_KEY.test(key)));
  if (ca !== undefined) {
    for (const key of [...security.keys()]) if (key.startsWith(TRUSTSTORE)) security.delete(key);
    security.set(ca.name, ca);
  }
  if (mechanism !== undefined) security.set(mechanism.name, mechanism);
  const before = security.get('security.protocol')?.value.toUpperCase() ?? '';
  const isTls = tls === undefined ? ca !== undefined || before.endsWith('SSL') : isYes(tls.value);
  const isSasl = before.startsWith('SASL_') || (user ?? mechanism) !== undefined;
  const protocol = `${isSasl ? 'SASL_' : ''}${isTls ? 'SSL' : 'PLAINTEXT'}`;
  const cause = tls ?? ca ?? user ?? mechanism;
  if (cause !== undefined && protocol !== (before || 'PLAINTEXT'))
    security.set('security.protocol', {
      name: 'security.protocol',
      value: protocol,
      origin: cause.origin,
    });
  return { user, security };
}

const isYes = (value: string): boolean => !['0', 'false', 'no'].includes(value.toLowerCase());
