// Who may sign in. To use your own accounts, replace this file.
import { tooManyAttempts } from './attempts.js';

/** @typedef {(isRight: boolean) => number | Promise<number>} Judge `Attempts.judge` for the request's address */

const LOCAL = /^https?:\/\/(127\.0\.0\.1|\[::1\]|([\w-]+\.)?localhost)(:\d+)?$/;

/** @param {Request} request */
const isLocal = ({ url, headers }) =>
  LOCAL.test(new URL(url).origin) &&
  (!headers.has('origin') || LOCAL.test(headers.get('origin'))) &&
  !['forwarded', 'x-forwarded-for'].some((name) => headers.has(name));

/**
 * The time that a comparison of digests takes tells nothing about a password.
 * @param {string} text
 */
const digestOf = async (text) =>
  new Uint8Array(await crypto.subtle.digest('SHA-256', new TextEncoder().encode(text))).join();

/** @type {(status: number, reason: string) => Response} */
const refusal = (status, reason) => new Response(reason, { status });

/**
 * @param {string} [list] such as "ada:password,bob:password". Without it, any name signs in, but only at localhost.
 * @param {string} [variable] where the list comes from, for messages
 */
export function usersOf(list, variable = 'USERS') {
  const logins = list ? list.split(',').map((login) => login.trim()) : [];
  if (!logins.every((login) => /^\w{1,20}:.{12,}$/.test(login)))
    throw new Error(
      `set ${variable} to name:password,name:password, with passwords of at least 12 characters`,
    );
  return {
    /**
     * @param {Request} request whose body is "name:password"
     * @param {Judge} judge
     * @returns {Promise<string | Response>} the name, or a refusal
     */
    async check(request, judge) {
      const login = await request.text();
      const [name] = login.split(':', 1);
      if (!/^\w{1,20}$/.test(name))
        return refusal(400, 'A name has up to 20 letters from a to z or digits.');
      if (logins.length === 0)
        return isLocal(request)
          ? name
          : refusal(403, `Nobody can sign in until ${variable} is set on the server.`);
      const [given, ...known] = await Promise.all([login, ...logins].map(digestOf));
      const isRight = known.includes(given);
      const seconds = await judge(isRight);
      if (seconds > 0) return tooManyAttempts(seconds);
      return isRight ? name : refusal(401, 'The name or the password is wrong.');
    },
  };
}
