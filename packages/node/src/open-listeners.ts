/** Finds out from the configuration that a broker reports who can reach it without a login. */
import { parseBrokerConfig, type ConfigEntry } from '@odradek/broker';
import { exposuresOf, openingsOf, type Exposure } from '@odradek/broker/entrances';

export { OPEN_LISTENERS_ADVICE } from '@odradek/broker/entrances';

/** The addresses that other machines can reach, and that require neither SASL nor a client certificate. */
export const openListenersIn = (entries: readonly ConfigEntry[]): readonly string[] =>
  openingsOf(parseBrokerConfig(entries), 'broker').flatMap(({ address, isLocal }) =>
    isLocal ? [] : address,
  );

export const exposuresIn = (entries: readonly ConfigEntry[]): readonly Exposure[] =>
  exposuresOf(parseBrokerConfig(entries), 'broker');
