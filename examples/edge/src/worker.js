import { defineObject, route } from 'odradek/edge';
import { appOf, keyOf, tokenOf } from './app.js';
import { usersOf } from './users.js';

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
) {}

export default {
  /** @param {Request} request */
  async fetch(request, env) {
    const { hostname, pathname } = new URL(request.url);
    if (pathname === '/healthz') return new Response('ok');
    // Any other host name gets the first team, so that unknown names create no objects.
    const team = env.TEAMS.find((name) => hostname.startsWith(`${name}.`)) ?? env.TEAMS[0];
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
    const user = await access.users.check(request);
    return user instanceof Response ? user : new Response(await tokenOf(access.key, team, user));
  },
};
