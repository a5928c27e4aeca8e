import { expect, it } from 'vitest';
import { route } from '../../../packages/edge/src/route.ts';
import { fileKeyOf, noise, referenceTo } from './samples.ts';

const KEY = fileKeyOf(referenceTo(noise(1)));
const objects = { idFromName: String, get: () => ({ fetch: async () => new Response() }) };
const preflight = (names: string) => ({
  method: 'OPTIONS',
  headers: { 'access-control-request-headers': names },
});

it.each<[string, RequestInit, boolean]>([
  [`content/team%2F1/${KEY}?download`, {}, true],
  [`uploads/team/1/${KEY}`, preflight('tus-resumable'), true],
  ['status?tenant=a', { method: 'POST', headers: { 'Odradek-User': 'ann' } }, true],
  ['status', preflight('content-type, Odradek-User'), true],
  ['status', preflight('content-type'), false],
  ['status', { method: 'POST' }, false],
  ['content/team/report.pdf', {}, false],
  ['uploads/17', { method: 'PATCH' }, false],
  [`previews/${KEY}`, {}, false],
])("a Worker's route() takes files/%s with %j: %s", (path, init, isTaken) => {
  const request = new Request(`http://localhost/api/files/${path}`, init);
  expect(route(request, objects, { path: '/api', tenant: () => 'a' }) !== undefined).toBe(isTaken);
});
