// The app's own server, which zero-cache asks what a named query means.
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { mustGetQuery } from '@rocicorp/zero';
import { handleQueryRequest } from '@rocicorp/zero/server';

const [port, sharedFile] = process.argv.slice(2);
const { queries, schema } = await import(sharedFile);
const handler = (name, args) => mustGetQuery(queries, name).fn({ args });
createServer(async (request, response) => {
  const [query, body] = [new URLSearchParams(request.url.split('?')[1]), await json(request)];
  const answer = await handleQueryRequest({ handler, schema, userID: 'ann', query, body });
  response.setHeader('content-type', 'application/json').end(JSON.stringify(answer));
}).listen(Number(port), '127.0.0.1', () => process.stdout.write('app ready\n'));
