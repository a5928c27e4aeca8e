import type { PartDeclaration } from '../../lifecycle/part.ts';
import { LISTENER_PROTOCOLS } from '../../config/listeners.ts';
import { needsAccessRules } from '../../security/access-gate.ts';

/** Logins, and the ACLs that decide about each request. */
export const security: PartDeclaration = {
  name: 'security',
  apis: [
    [17, 0, 1], // SaslHandshake
    [29, 1, 3], // DescribeAcls
    [30, 1, 3], // CreateAcls
    [31, 1, 3], // DeleteAcls
    [36, 0, 2], // SaslAuthenticate
    [50, 0, 0], // DescribeUserScramCredentials
    [51, 0, 0], // AlterUserScramCredentials
  ],
  isGuard: true,
  isWanted: ({ settings, image }) =>
    needsAccessRules(settings, image) ||
    settings.listeners.some(({ protocol }) => LISTENER_PROTOCOLS[protocol].isSasl),
  load: async () => (await import('./index.ts')).securityPart,
};
