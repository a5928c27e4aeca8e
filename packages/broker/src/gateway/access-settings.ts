/** Refuses to start a gateway whose operator has asked for access control that would have no effect. */
import type { Logger } from '@odradek/ports';
import { BrokerFailure } from '../broker-options.ts';
import { LISTENER_PROTOCOLS } from '../config/index.ts';
import type { Settings } from '../config/settings.ts';

/** `aclCount` is undefined if the gateway was started without access rules. Throws BrokerFailure. */
export function checkAccessSettings(
  { broker: config, listeners }: Pick<Settings, 'broker' | 'listeners'>,
  aclCount: number | undefined,
  logger: Logger,
): void {
  if (aclCount === 0 && config['authorizer.class.name'] === null)
    throw new BrokerFailure(
      'the access rules (--acls) are empty, so every client could do everything. Add rules, or leave out --acls to allow everything. To allow only super users, set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    );
  if (!config['odradek.gateway.forward.logins']) return;
  const open = listeners.filter(({ protocol }) => !LISTENER_PROTOCOLS[protocol].isSasl);
  if (open.length === listeners.length)
    throw new BrokerFailure(
      "no listener asks for a login, so --forward-logins has no effect, and every client would have the gateway's own rights. Use a listener with the protocol SASL_WSS, SASL_WS, SASL_SSL or SASL_PLAINTEXT, or leave out --forward-logins",
    );
  for (const { name } of open)
    logger.warn(
      `--forward-logins does not apply to the listener ${name}, which asks for no login: its clients use the cluster with the gateway's own login`,
    );
}
