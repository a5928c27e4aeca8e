// A page exchanges the password for a ticket whenever it connects. So only this route takes guesses, and it limits them.
import { hash, randomUUID } from 'node:crypto';
import express from 'express';
import { Attempts, tooManyAttempts } from '../common/attempts.js';
import { isDevelopment, isPublic, send } from '../common/serve.js';
import { refuseToStart } from '../common/startup.js';

const { PASSWORD = isDevelopment && !isPublic ? 'only for development' : '' } = process.env;
if (PASSWORD.length < 12) refuseToStart('set PASSWORD to at least 12 random characters');

const ticket = randomUUID();
const attempts = new Attempts();

/**
 * The time that a comparison of hashes takes tells nothing about the secret.
 * @type {(given: string | undefined, secret: string) => boolean}
 */
const matches = (given = '', secret) => hash('sha256', given) === hash('sha256', secret);

/** @type {import('odradek/app').App['authenticate']} */
export const authenticate = (_, { token }) =>
  matches(token, ticket) ? { id: 'guest' } : undefined;

export const routes = express.Router();
routes.post('/sign-in', express.text(), async (request, response) => {
  // Otherwise any site could use up the attempts of its visitors.
  if (request.get('sec-fetch-site') === 'cross-site') return void response.sendStatus(403);
  const isRight = matches(request.body, PASSWORD);
  const seconds = attempts.judge(request.ip ?? '', isRight);
  if (seconds > 0) await send(response, tooManyAttempts(seconds));
  else if (isRight) response.type('text').send(ticket);
  else response.sendStatus(401);
});
