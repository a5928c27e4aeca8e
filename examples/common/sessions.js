import { getIronSession } from 'iron-session';
import { usersOf } from './users.js';

/**
 * Keeps the user in a sealed cookie, so that servers share nothing but these variables.
 * @param {{ SECRET?: string, USERS?: string, ORIGIN?: string }} variables
 */
export function sessionsOf({ SECRET = '', USERS = '', ORIGIN }) {
  if (SECRET.length < 32) throw new Error('set SECRET to at least 32 random characters');
  const users = usersOf(USERS);
  /** @type {(request: Request, response: Response) => Promise<import('iron-session').IronSession<{ user?: { id: string } }>>} */
  const sessionOf = (request, response) =>
    getIronSession(request, response, {
      cookieName: 'session',
      cookieOptions: { secure: (ORIGIN || request.url).startsWith('https:') },
      password: SECRET + USERS, // So no session outlives its user or their password.
    });
  return {
    /** @param {Request} request */
    authenticate: async (request) => (await sessionOf(request, new Response())).user,
    /**
     * @param {Request} request a POST to /sign-in or /sign-out
     * @param {import('./users.js').Judge} judge
     */
    async answer(request, judge) {
      if (request.headers.get('sec-fetch-site') === 'cross-site')
        return new Response('Other sites cannot sign in or out here.', { status: 403 });
      const response = new Response();
      const session = await sessionOf(request, response);
      if (new URL(request.url).pathname === '/sign-out') session.destroy();
      else {
        const id = await users.check(request, judge);
        if (id instanceof Response) return id;
        await Object.assign(session, { user: { id } }).save();
      }
      return response;
    },
  };
}
