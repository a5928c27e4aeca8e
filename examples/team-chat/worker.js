import { defineObject, route } from 'odradek/edge';
import { appOf } from './app.js';
import { sessionsOf } from './sessions.js';

export class Chat extends defineObject((env) => ({ app: appOf(sessionsOf(env).authenticate) })) {}

export default {
  /** @param {Request} request */
  async fetch(request, env) {
    const { pathname } = new URL(request.url);
    if (pathname === '/healthz') return new Response('ok');
    let sessions;
    try {
      sessions = sessionsOf(env);
    } catch (error) {
      return new Response(error.message, { status: 503 });
    }
    // It does not ask the object, which could then never sleep.
    if (pathname === '/readyz') return new Response('ok');
    if (request.method === 'POST' && ['/sign-in', '/sign-out'].includes(pathname))
      return sessions.answer(request);
    return route(request, env.CHATS, { tenant: () => 'team' }) ?? env.ASSETS.fetch(request);
  },
};
