/**
 * Decides whether a broker in a browser page may join the cluster. A page has no certificate, so the page sends its
 * user's login token instead. The token is checked like a token for the SASL mechanism OAUTHBEARER. The user needs the
 * permission CLUSTER_ACTION, which Kafka also requires of brokers.
 */
import type { Clock } from '@odradek/ports';
import { utf8Encode } from '@odradek/protocol';
import { SessionTerm } from './sasl/session-term.ts';
import type { AdmitPeer, Admission } from '../../membership/peer-requests.ts';
import type { SaslMechanism } from '../../security/logins.ts';
import type { AccessControl } from './access/access-control.ts';

export interface MemberAdmissionOptions {
  /** OAUTHBEARER on the listener for brokers. Undefined if it is not enabled there: then no page is admitted. */
  readonly mechanism: SaslMechanism | undefined;
  readonly access: Pick<AccessControl, 'refusalOfMember' | 'memberWithoutLogin' | 'onChange'>;
  readonly clock: Pick<Clock, 'wallTimeMs' | 'monotonicMs'>;
}

const refused = (reason: string): Admission => ({ isAdmitted: false, reason });

export const memberAdmission =
  ({ mechanism, access, clock }: MemberAdmissionOptions): AdmitPeer =>
  async (token, from) => {
    const host = from.slice(0, from.lastIndexOf(':'));
    /** As with SASL, only the log contains why a token is invalid. */
    const withoutLogin = (detail: string, reason: string): Admission => {
      access.memberWithoutLogin(host, detail);
      return refused(reason);
    };
    if (mechanism === undefined)
      return withoutLogin('OAUTHBEARER is not enabled', 'this listener accepts no tokens');
    if (token === undefined)
      return withoutLogin(
        'the page has sent no token',
        'a page needs a token to join this cluster: pass the option `credentials`',
      );
    const message = utf8Encode(`n,,\u0001auth=Bearer ${token}\u0001\u0001`);
    const step = await mechanism.begin().next(message);
    if (step.kind !== 'authenticated')
      return withoutLogin(
        step.kind === 'failed' ? step.reason : 'the login is incomplete',
        'the token of the page is invalid or has expired: the log of the broker has the reason',
      );
    const principal = { type: 'User', name: step.user };
    const refusalNow = (): string | undefined => {
      const refusal = access.refusalOfMember({ principal, clientHost: host });
      return refusal && `this page may not join the cluster: ${refusal}`;
    };
    const refusal = refusalNow();
    if (refusal !== undefined) return refused(refusal);
    const term = new SessionTerm(step, mechanism.sessionMsMax, clock);
    return {
      isAdmitted: true,
      sessionMs: term.lifetimeMs,
      hasEnded: () => term.hasEnded,
      onWithdrawn(listener) {
        const check = (): void => {
          const reason = refusalNow();
          if (reason !== undefined) listener(reason);
        };
        check();
        return access.onChange(check);
      },
    };
  };
