/**
 * Runs the test application (application.ts) in a process of its own, and prints the result. The two arguments are the
 * broker's address and the topic's name.
 */
import { runOrderBook } from './application.ts';

const [, , broker = '', topic = ''] = process.argv;
process.stdout.write(JSON.stringify(await runOrderBook({ brokers: [broker] }, topic)));
