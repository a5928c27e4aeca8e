/** Collects the SASL settings of each listener, for example its mechanisms. */
import { LISTENER_PROTOCOLS } from '../../../config/index.ts';
import type { Settings } from '../../../config/settings.ts';
import { mechanismOf, type MechanismParts } from './mechanisms.ts';
import type { SaslListener, SaslMechanism } from '../../../security/logins.ts';

/** The listeners with SASL by name. Their settings cannot change while the broker runs. */
export const saslListeners = (
  parts: MechanismParts & { readonly settings: Settings },
): ReadonlyMap<string, SaslListener> => {
  const { settings } = parts;
  const mechanismsOf = (listener: string): ReadonlyMap<string, SaslMechanism> =>
    new Map(
      settings.ofListener(listener)['sasl.enabled.mechanisms'].map((name) => {
        const config = settings.ofListener(listener, name);
        const begin = mechanismOf(name, config, parts);
        return [name, { begin, sessionMsMax: config['connections.max.reauth.ms'] }];
      }),
    );
  return new Map(
    settings.listeners
      .filter(({ protocol }) => LISTENER_PROTOCOLS[protocol].isSasl)
      .map(({ name }) => [
        name,
        {
          mechanisms: mechanismsOf(name),
          requestBytesMax: settings.broker['sasl.server.max.receive.size'],
          failureDelayMs: settings.broker['connection.failed.authentication.delay.ms'],
        },
      ]),
  );
};
