/** The options of the functions that start a broker in a browser, for `checkOptions`. */
import type { OptionTable } from '@odradek/ports/options';
import type { OpenBusOptions } from './bus/options.ts';
import type { StartClusterOptions } from './cluster/start-cluster.ts';
import { MIRROR_OPTIONS, SELECTION_OPTIONS } from './mirror/selection.ts';
import type { ShareBrokerOptions } from './worker/share-broker.ts';
import type { StartBrokerOptions } from './worker/start-broker.ts';

const COMMON = {
  name: ['string', 'number'],
  storage: 'choice',
  durability: 'choice',
  config: 'record',
  secure: 'truthy',
  zstdWasm: 'url',
  worker: 'function',
  lockWaitMs: 'numeric',
} as const;

export const shareBrokerOptions = (): OptionTable<ShareBrokerOptions> => ({
  ...COMMON,
  mirror: MIRROR_OPTIONS,
  credentials: 'function',
});

export const startBrokerOptions = (): OptionTable<StartBrokerOptions> => ({
  ...shareBrokerOptions(),
  persist: 'truthy',
  lockWaitMs: 'numeric',
  takeOver: 'truthy',
});

export const startClusterOptions = (): OptionTable<StartClusterOptions> => ({
  ...COMMON,
  brokers: 'numeric',

  takeOver: 'truthy',
});

export const openBusOptions = (): OptionTable<OpenBusOptions> => ({
  ...COMMON,
  upstream: ['string', 'list'],
  rooms: 'url',
  mirror: ['list', SELECTION_OPTIONS],
  network: 'object',
  user: 'any',
  credentials: 'function',
  userOfToken: 'function',
  transport: 'string',
  onError: 'function',
  persist: 'truthy',
  debug: 'any',
});
