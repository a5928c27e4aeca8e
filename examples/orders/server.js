import { createServer } from 'node:http';
import express from 'express';
import { connect } from 'odradek';
import { defineApp, refuse } from 'odradek/app';
import { startBroker } from 'odradek/broker';
import { host } from 'odradek/xstate';
import { ITEMS, orders, stock } from './src/machines.js';

const isDevelopment = process.argv.includes('--dev');
const {
  PORT = 3000,
  BROKER_PORT = isDevelopment ? 0 : 9092,
  DATA_DIR: dataDir = '.odradek',
} = process.env;

const isWithin = (number, min, max) => Number.isInteger(number) && number >= min && number <= max;
// `reserved` is missing here, because only the stock may say that.
/** @param {import('xstate').AnyEventObject} event */
const isValid = ({ type, item, quantity, payWithinMs }) =>
  type === 'place'
    ? ITEMS.includes(item) && isWithin(quantity, 1, 10) && isWithin(payWithinMs, 1000, 600_000)
    : type === 'pay' || type === 'cancel';

const app = defineApp({
  actors: [orders, stock],
  // A real app checks a session here, as examples/team-chat does.
  authenticate({ headers }) {
    const id = /\buser=(\w{1,20})/.exec(headers.get('cookie') ?? '')?.[1];
    return id && { id };
  },
  rooms: {
    'stock/:item': { read: () => true },
    'order/:owner/:number': {
      read: () => true,
      send: (user, { params, event }) =>
        user.id === params.owner ? isValid(event) : refuse('this is not your order'),
    },
  },
});

const broker = await startBroker({ app, dataDir, port: Number(BROKER_PORT) });
const web = express().set('env', 'production'); // Otherwise its error pages show stack traces.
const server = createServer(web);
const vite = isDevelopment ? await import('vite') : undefined;
const development = await vite?.createServer({ server: { middlewareMode: true, ws: { server } } });
web.use(development?.middlewares ?? express.static('dist'));
if (isDevelopment) await host(await connect({ brokers: broker.brokers }), [orders, stock]);
broker.attach(server.listen(Number(PORT), '127.0.0.1'), { path: '/bus' });
server.on('listening', () => process.stdout.write(`Orders: http://127.0.0.1:${PORT}\n`));
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => broker.stop().then(() => process.exit()));
