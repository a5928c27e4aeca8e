// The sessions in Express.
import express from 'express';
import { Attempts } from './attempts.js';
import { isDevelopment, isPublic, send } from './serve.js';
import { sessionsOf } from './sessions.js';
import { orRefuse, refuseToStart } from './startup.js';

if (isPublic && !process.env.USERS)
  refuseToStart(
    'set USERS to name:password,name:password: with this HOST, ORIGIN or PROXIES, others can reach the server',
  );
const SECRET = isDevelopment && !isPublic ? 'a secret that is only for development' : undefined;
const sessions = await orRefuse(() => sessionsOf({ SECRET, ...process.env }));
const attempts = new Attempts();

export const { authenticate } = sessions;
export const routes = express.Router();
routes.post(['/sign-in', '/sign-out'], express.text(), async (request, response) => {
  const { method, body, host, path, ip = '' } = request;
  const headers = /** @type {Record<string, string>} */ (request.headers);
  const answer = await sessions.answer(
    new Request(`http://${host}${path}`, { method, headers, body }),
    (isRight) => attempts.judge(ip, isRight),
  );
  await send(response, answer);
});
