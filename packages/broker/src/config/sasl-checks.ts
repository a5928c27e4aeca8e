/**
 * Finds mistakes in the configuration of listeners that use SASL. For example, it is a mistake to enable the mechanism
 * PLAIN without defining any users.
 */
import { usersOf } from '../security/jaas.ts';
import type { BrokerConfig } from './broker-keys.ts';
import { configOfListener } from './listener-config.ts';
import { LISTENER_PROTOCOLS } from './listeners.ts';
import type { ListenerConfig } from './listeners.ts';

export interface SaslProblem {
  readonly key: string;
  readonly reason: string;
  readonly isWarning?: true;
}

const AUDIENCE = 'sasl.oauthbearer.expected.audience';

export function* saslProblems(
  config: BrokerConfig,
  entries: ReadonlyMap<string, string>,
  listeners: readonly ListenerConfig[],
): Iterable<SaslProblem> {
  for (const { name, protocol } of listeners) {
    if (!LISTENER_PROTOCOLS[protocol].isSasl) continue;
    const mechanisms = configOfListener(config, entries, name)['sasl.enabled.mechanisms'];
    if (mechanisms.length === 0)
      yield {
        key: 'sasl.enabled.mechanisms',
        reason: `listener ${name} has the protocol ${protocol} and no SASL mechanism: set sasl.enabled.mechanisms, for example to PLAIN`,
      };
    // A gateway lets its cluster check the logins.
    if (config['odradek.gateway.forward.logins']) continue;
    const oauth = configOfListener(config, entries, name, 'OAUTHBEARER');
    if (mechanisms.includes('OAUTHBEARER') && oauth['sasl.oauthbearer.jwks.endpoint.url'] === null)
      yield {
        key: 'sasl.oauthbearer.jwks.endpoint.url',
        reason: `listener ${name} cannot check tokens for the mechanism OAUTHBEARER: set sasl.oauthbearer.jwks.endpoint.url`,
      };
    else if (mechanisms.includes('OAUTHBEARER') && oauth[AUDIENCE].length === 0)
      yield {
        key: AUDIENCE,
        reason: `listener ${name} refuses all tokens that have an audience (claim aud): set ${AUDIENCE} to the audience of the tokens for this broker`,
        isWarning: true,
      };
    if (!mechanisms.includes('PLAIN')) continue;
    const key = `listener.name.${name.toLowerCase()}.plain.sasl.jaas.config`;
    const jaas = configOfListener(config, entries, name, 'PLAIN')['sasl.jaas.config'];
    if (usersOf(jaas).size === 0)
      yield {
        key: 'sasl.jaas.config',
        reason: `listener ${name} has no users for the mechanism PLAIN: set ${key}=org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME="PASSWORD";`,
      };
  }
}
