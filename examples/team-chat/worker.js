import { defineObject, route } from 'odradek/edge';
import { Attempts } from '../common/attempts.js';
import { sessionsOf } from '../common/sessions.js';
import { appOf } from './app.js';

export class Chat extends defineObject((env) => ({ app: appOf(sessionsOf(env).authenticate) })) {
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
      return sessions.answer(request, (isRight) => {
        const address = request.headers.get('cf-connecting-ip') ?? '';
        return env.CHATS.get(env.CHATS.idFromName('team')).judgeAttempt(address, isRight);
      });
    return route(request, env.CHATS, { tenant: () => 'team' }) ?? env.ASSETS.fetch(request);
  },
};
