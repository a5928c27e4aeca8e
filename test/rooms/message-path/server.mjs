// An app's server that counts the calls of the package's functions, and the objects in its heap. Its arguments are a path
// from which the package is found, and a data folder. It sends its port to its parent, and then answers its questions.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Session } from 'node:inspector/promises';
import { createRequire } from 'node:module';
import { basename } from 'node:path';
import { getHeapSnapshot } from 'node:v8';

const [packages, dataDir] = process.argv.slice(2);
const inspector = new Session();
inspector.connect();
await inspector.post('Profiler.enable');
await inspector.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });

const require = createRequire(packages);
const { defineApp, topic } = require('odradek/app');
const app = defineApp({
  topics: { messages: topic('messages', { keep: 'forever' }) },
  authenticate: (_request, { token }) => ({ id: token }),
  rooms: { 'room/:id': { read: () => true, write: { messages: () => true } } },
});
const broker = await require('odradek/broker').startBroker({ app, dataDir, port: 0, httpPort: 0 });
const server = createServer();
broker.attach(server);
await once(server.listen(0, '127.0.0.1'), 'listening');

const answers = {
  /** The snapshot's first lines have the number. */
  async objects() {
    let head = '';
    for await (const chunk of getHeapSnapshot()) if (head.length < 10_000) head += chunk;
    return Number(/"node_count":(\d+)/.exec(head)[1]);
  },
  /** Since the last question. */
  async calls() {
    const { result } = await inspector.post('Profiler.takePreciseCoverage');
    return result
      .filter(({ url }) => url.includes('/odradek/dist/'))
      .flatMap(({ url, functions }) =>
        functions.map(({ functionName, ranges }) => ({
          file: basename(url),
          name: functionName,
          calls: ranges[0].count,
        })),
      );
  },
};
process.on('disconnect', () => process.exit());
process.on('message', async (question) => process.send(await answers[question]()));
process.send(server.address().port);
