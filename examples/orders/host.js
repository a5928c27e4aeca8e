import { connect } from 'odradek';
import { host } from 'odradek/xstate';
import { orRefuse } from '../common/startup.js';
import { orders, stock } from './src/machines.js';

const brokers = process.env.BROKERS || '127.0.0.1:9092';
const bus = await orRefuse(() => connect({ brokers }), 'BROKERS');
const actors = await host(bus, [orders, stock]);
async function stop() {
  await actors.close();
  await bus.close();
  process.exit(0);
}
process.on('SIGINT', stop).on('SIGTERM', stop);
process.stdout.write('Hosting orders and stock\n');
