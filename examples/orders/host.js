import { connect } from 'odradek';
import { host } from 'odradek/xstate';
import { orders, stock } from './src/machines.js';

const bus = await connect({ brokers: process.env.BROKERS ?? '127.0.0.1:9092' });
const actors = await host(bus, [orders, stock]);
async function stop() {
  await actors.close();
  await bus.close();
  process.exit(0);
}
process.on('SIGINT', stop).on('SIGTERM', stop);
process.stdout.write('Hosting orders and stock\n');
