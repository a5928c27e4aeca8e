/** Collects the SASL settings of each listener, for example its mechanisms. */
import { LISTENER_PROTOCOLS } from '../../../config/index.ts';
import type { Settings } from '../../../config/settings.ts';
import type { SaslExchange } from '../../../security/exchange.ts';
import { mechanismOf, type MechanismParts } from './mechanisms.ts';

export interface SaslMechanism {
  readonly begin: () => SaslExchange;
  /** After this time a client must authenticate again. 0 for no limit. */
  readonly sessionMsMax: number;
}

export interface SaslListener {
  readonly mechanisms: ReadonlyMap<string, SaslMechanism>;
  /** Maximum size of a request before the client is authenticated, in bytes. */
  readonly requestBytesMax: number;
  readonly failureDelayMs: number;
}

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
