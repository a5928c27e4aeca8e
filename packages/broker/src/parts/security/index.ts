import type { Part } from '../../lifecycle/part.ts';
import { securityHandlers } from './handlers/index.ts';
import type { BrokerServices } from '../../services.ts';
import type { Logins } from '../../security/logins.ts';
import { AccessControl } from './access/access-control.ts';
import { memberAdmission } from './member-admission.ts';
import type { MechanismParts } from './sasl/mechanisms.ts';
import { saslListeners } from './sasl/sasl-listener.ts';
import { SaslSession } from './sasl/sasl-session.ts';

export type SecurityNeeds = MechanismParts &
  Pick<BrokerServices, 'access' | 'clock' | 'image' | 'logger' | 'settings'> & {
    /** A gateway has to look topics up before it can decide. */
    readonly accessControl?: AccessControl;
  };

export const securityPart = {
  handlers: securityHandlers,
  start(services: SecurityNeeds) {
    const { clock } = services;
    const access = services.accessControl ?? new AccessControl(services);
    const listeners = saslListeners(services);
    services.access.install(access);
    const logins: Logins = {
      listeners,
      begin: (options) => new SaslSession(options),
      memberAdmission: (name) =>
        memberAdmission({
          mechanism: listeners.get(name)?.mechanisms.get('OAUTHBEARER'),
          access,
          clock,
        }),
    };
    return { services: { logins } };
  },
} satisfies Part<SecurityNeeds>;

// A gateway uses these, too.
export { AccessControl, type AccessControlOptions } from './access/access-control.ts';
export { refusedPart, refusedRequest } from './access/answers.ts';
export { afterwards, type Fields } from './access/rule.ts';
