import type { OptionTable } from '@odradek/ports/options';
import type { ClientTls } from '@odradek/transport/tcp';

export const TLS_OPTIONS: OptionTable<ClientTls> = {
  ca: ['string', 'object', 'list'],
  cert: ['string', 'object'],
  key: ['string', 'object'],
  passphrase: 'string',
  serverName: 'string',
};
