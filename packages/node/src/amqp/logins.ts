/** Checks the logins of AMQP clients. The SASL mechanisms and the users are the same as on a Kafka listener. */
import type { LoginExchange, LoginStep, Logins, User } from '@odradek/amqp';
import { ANONYMOUS, SessionTerm, type SaslListener } from '@odradek/broker';
import type { Clock, Connection } from '@odradek/ports';

const NO_TOKEN = new Uint8Array(0);

export const hostOf = ({ remoteAddress }: Connection): string => remoteAddress.replace(/:\d+$/, '');

/**
 * For a listener without SASL. The user is the one of the client's certificate, or else ANONYMOUS. Clients of RabbitMQ
 * always send a name and a password. So the server also offers PLAIN, and ignores both.
 */
export function openLogins(user: User): Logins {
  const step: LoginStep = { kind: 'authenticated', token: NO_TOKEN, user };
  const external = user.name === ANONYMOUS.name ? [] : ['EXTERNAL'];
  return {
    mechanisms: [...external, 'ANONYMOUS', 'PLAIN'],
    withoutLogin: user,
    begin: () => ({ next: () => Promise.resolve(step) }),
  };
}

export function saslLogins(listener: SaslListener, host: string, clock: Clock): Logins {
  const begin = (name: string): LoginExchange => {
    const mechanism = listener.mechanisms.get(name)!;
    const exchange = mechanism.begin();
    const next = async (token: Uint8Array): Promise<LoginStep> => {
      const step = await exchange.next(token);
      if (step.kind !== 'authenticated') return step;
      if (step.user === ANONYMOUS.name)
        return { kind: 'failed', reason: `the user name ${ANONYMOUS.name} is reserved` };
      const term = new SessionTerm(step, mechanism.sessionMsMax, clock);
      return {
        kind: 'authenticated',
        token: step.token,
        user: { name: step.user, host },
        lifetimeMs: term.lifetimeMs === Infinity ? undefined : term.lifetimeMs,
        hasEnded: () => term.hasEnded,
      };
    };
    return delayingFailures({ next }, listener.failureDelayMs, clock);
  };
  return { mechanisms: [...listener.mechanisms.keys()], withoutLogin: undefined, begin };
}

/** Slows down a client that guesses passwords. */
export const delayingFailures = (
  exchange: LoginExchange,
  delayMs: number,
  clock: Clock,
): LoginExchange => ({
  async next(token) {
    const endMs = clock.monotonicMs() + delayMs;
    const step = await exchange.next(token);
    if (step.kind === 'failed')
      await new Promise<void>((resolve) =>
        clock.setTimeout(resolve, Math.max(0, endMs - clock.monotonicMs())),
      );
    return step;
  },
});
