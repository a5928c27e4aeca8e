import { SignJWT, jwtVerify } from 'jose';
import { defineApp } from 'odradek/app';
import { messages, polls } from './shared.js';

/**
 * A host name that begins with no team's name gets the first team, so that unknown names create no objects.
 * @type {(hostname: string, teams: string[]) => string}
 */
export const teamOf = (hostname, teams) =>
  teams.find((name) => hostname.startsWith(`${name}.`)) ?? teams[0];

/**
 * The users are part of the key, so that no token outlives its user or their password.
 * @type {(secret?: string, users?: string) => Uint8Array}
 */
export const keyOf = (secret = '', users = '') => {
  if (secret.length < 32) throw new Error('set SECRET to at least 32 random characters');
  return new TextEncoder().encode(secret + users);
};

/** The audience keeps the token of one team out of the others. */
export const tokenOf = (key, team, user) =>
  new SignJWT()
    .setProtectedHeader({ alg: 'HS256' })
    .setSubject(user)
    .setAudience(team)
    .setExpirationTime('1d')
    .sign(key);

const isText = (text) => typeof text === 'string' && text.length > 0 && text.length <= 500;
/** @param {import('xstate').AnyEventObject} event */
const isValid = ({ type, question, seconds, isYes }) =>
  type === 'ask'
    ? isText(question) && Number.isInteger(seconds) && seconds >= 1 && seconds <= 86_400
    : type === 'vote' && typeof isYes === 'boolean';

export function appOf(key, team) {
  return defineApp({
    topics: { messages },
    actors: [polls],
    limits: { user: { storedBytes: 10_000_000 }, roomStoredBytes: 200_000_000 },
    authenticate: (_, { token }) =>
      jwtVerify(token ?? '', key, { audience: team }).then(
        ({ payload }) => ({ id: payload.sub }),
        () => undefined,
      ),
    rooms: {
      lobby: {
        read: () => true,
        write: { messages: (_, { value }) => isText(value) },
        presence: true,
      },
      'poll/lobby': { read: () => true, send: (_, { event }) => isValid(event) },
    },
  });
}
