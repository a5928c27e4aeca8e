import { MIRROR_OPTIONS } from '../mirror/selection.ts';

/** The options of `hostBroker`, for `checkOptions`. The workers use them too, and host-broker.ts is an entry point. */
export const HOST_OPTIONS = {
  name: ['string', 'number'],
  storage: 'choice',
  durability: 'choice',
  config: 'record',
  logger: ['object', 'function'],
  zstdWasm: 'url',
  lockWaitMs: 'numeric',
  takeOver: 'truthy',
  mirror: MIRROR_OPTIONS,
  wishes: 'object',
  credentials: 'function',
  epochSeen: 'number',
  endpoint: 'object',
  dialPeer: 'function',
  secure: 'truthy',
  onListening: 'function',
} as const;
