/** Sign-up, sign-in and sessions, by Better Auth. Its options also add GitHub, Google, passkeys and password resets. */
import { hash, timingSafeEqual } from 'node:crypto';
import { betterAuth, type BetterAuthOptions } from 'better-auth';
import { APIError, createAuthMiddleware } from 'better-auth/api';
import { getMigrations } from 'better-auth/db/migration';
import { toNodeHandler } from 'better-auth/node';
import type { RequestHandler } from 'express';
import type { AppRequest } from 'odradek/app';
import { NAME_LENGTH_MAX, type Member } from '../shared/topics.ts';
import type { Database } from './database.ts';
import type { Settings } from './settings.ts';

const ADDRESS_HEADER = 'x-client-address';
const BODY_BYTES_MAX = 16_384;

export interface Accounts {
  /** Answers the requests below /api/auth. */
  readonly handle: RequestHandler;
  userOf(request: AppRequest): Promise<Member | undefined>;
}

const isSame = (one: string, other: string): boolean =>
  timingSafeEqual(hash('sha256', one, 'buffer'), hash('sha256', other, 'buffer'));

function checkName(name: unknown): void {
  if (typeof name !== 'string' || name.trim() === '' || name.length > NAME_LENGTH_MAX)
    throw new APIError('BAD_REQUEST', { message: `A name has 1 to ${NAME_LENGTH_MAX} characters` });
}

export async function openAccounts(
  { ORIGIN, PORT, SECRET, INVITE_CODE, GUEST_CODE, isDevelopment }: Settings,
  database: Database,
  onSessionEnded: (userId: string) => Promise<void>,
): Promise<Accounts> {
  function checkInvitation(headers: Headers | undefined): { isGuest: boolean } {
    const code = headers?.get('x-invite-code') ?? '';
    if (GUEST_CODE !== undefined && isSame(code, encodeURIComponent(GUEST_CODE)))
      return { isGuest: true };
    if (INVITE_CODE !== undefined && !isSame(code, encodeURIComponent(INVITE_CODE)))
      throw new APIError('FORBIDDEN', { message: 'The invite code is wrong' });
    return { isGuest: false };
  }
  const options = {
    database: database.accounts,
    secret: SECRET,
    baseURL: ORIGIN ?? `http://127.0.0.1:${PORT}`,
    trustedOrigins: ORIGIN ? [] : ['http://127.0.0.1:*', 'http://localhost:*'],
    emailAndPassword: { enabled: true },
    user: { additionalFields: { isGuest: { type: 'boolean', required: false, input: false } } },
    rateLimit: { enabled: !isDevelopment },
    telemetry: { enabled: false },
    advanced: { ipAddress: { ipAddressHeaders: [ADDRESS_HEADER] } },
    hooks: {
      // Checked this early, a stranger does not learn which addresses have accounts.
      before: createAuthMiddleware(async ({ path, headers }) => {
        if (path.startsWith('/sign-up/')) checkInvitation(headers);
      }),
    },
    databaseHooks: {
      user: {
        create: {
          // This also holds for any way of signing in that you add.
          async before({ name }, context) {
            const data = checkInvitation(context?.headers);
            checkName(name);
            return { data };
          },
        },
        update: { before: async ({ name }) => (name === undefined ? undefined : checkName(name)) },
      },
      session: { delete: { after: ({ userId }) => onSessionEnded(userId) } },
    },
  } satisfies BetterAuthOptions;
  await (await getMigrations(options)).runMigrations();
  const auth = betterAuth(options);
  const answer = toNodeHandler(auth);

  return {
    async handle(request, response) {
      const { headers } = request;
      if (headers['transfer-encoding']) return response.sendStatus(411);
      if (Number(headers['content-length']) > BODY_BYTES_MAX) return response.sendStatus(413);
      // Attempts are limited for each address, so the client must not choose it.
      headers[ADDRESS_HEADER] = request.ip;
      return answer(request, response);
    },
    async userOf(request) {
      const headers = new Headers({ cookie: request.headers.get('cookie') ?? '' });
      // A WebSocket cannot renew the cookie. The page does that.
      const session = await auth.api.getSession({ headers, query: { disableRefresh: true } });
      if (!session) return undefined;
      const { id, name, isGuest } = session.user;
      return isGuest ? { id, name, isGuest } : { id, name };
    },
  };
}
