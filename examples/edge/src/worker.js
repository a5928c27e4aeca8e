import { defineObject, route } from 'odradek/edge';
import { Attempts } from '../../common/attempts.js';
import { usersOf } from '../../common/users.js';
import { appOf, keyOf, teamOf, tokenOf } from './app.js';

/**
 * @param {Record<string, string>} env
 * @param {string} team
 */
function accessOf(env, team) {
  const variable = `USERS_${team.toUpperCase().replaceAll('-', '_')}`;
  return { users: usersOf(env[variable], variable), key: keyOf(env.SECRET, env[variable]) };
}

export class Tenant extends defineObject(
  (/** @type {Record<string, string>} */ env, { tenant }) => ({
    app: appOf(accessOf(env, tenant).key, tenant),
  }),
) {
  #attempts = new Attempts();

  /**
   * Workers share no memory, so the object counts.
   * @param {string} address
   * @param {boolean} isRight
   */
  judgeAttempt(address, isRight) {
    return this.#attempts.judge(address, isRight);
  }
}

export default {
  /** @param {Request} request */
  async fetch(request, env) {
    const { hostname, pathname } = new URL(request.url);
    if (pathname === '/healthz') return new Response('ok');
    const team = teamOf(hostname, env.TEAMS);
    let access;
    try {
      access = accessOf(env, team);
    } catch (error) {
      return new Response(error.message, { status: 503 });
    }
    // It does not ask the object, which could then never sleep.
    if (pathname === '/readyz') return new Response('ok');
    if (pathname !== '/token' || request.method !== 'POST')
      return route(request, env.TENANTS, { tenant: () => team }) ?? env.ASSETS.fetch(request);
    // Otherwise any site could use up the attempts of its visitors.
    if (request.headers.get('sec-fetch-site') === 'cross-site')
      return new Response('Other sites cannot sign in here.', { status: 403 });
    const user = await access.users.check(request, (isRight) => {
      const address = request.headers.get('cf-connecting-ip') ?? '';
      return env.TENANTS.get(env.TENANTS.idFromName(team)).judgeAttempt(address, isRight);
    });
    return user instanceof Response ? user : new Response(await tokenOf(access.key, team, user));
  },
};
