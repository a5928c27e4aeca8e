// The sessions in Express.
import express from 'express';
import { isDevelopment, isPublic } from './serve.js';
import { sessionsOf } from './sessions.js';

if (isPublic && !process.env.USERS)
  throw new Error(
    'set USERS to name:password,name:password: with this HOST or ORIGIN, others can reach the server',
  );
const SECRET = isDevelopment && !isPublic ? 'a secret that is only for development' : undefined;
const sessions = sessionsOf({ SECRET, ...process.env });

export const { authenticate } = sessions;
export const routes = express.Router();
routes.post(['/sign-in', '/sign-out'], express.text(), async (request, response) => {
  const { method, body, host, path } = request;
  const headers = /** @type {Record<string, string>} */ (request.headers);
  const answer = await sessions.answer(
    new Request(`http://${host}${path}`, { method, headers, body }),
  );
  response
    .status(answer.status)
    .setHeaders(answer.headers)
    .end(await answer.text());
});
