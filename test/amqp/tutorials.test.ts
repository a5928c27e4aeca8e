/**
 * The package amqplib contains example programs for the six RabbitMQ tutorials. These tests run the programs unchanged,
 * directly from the installed package.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { useBroker } from './setup.ts';

const broker = useBroker();
const TUTORIALS = fileURLToPath(
  new URL('../../node_modules/amqplib/examples/tutorials/', import.meta.url),
);
const OTHER_PORT = fileURLToPath(new URL('other-port.cjs', import.meta.url));

function start(command: string) {
  const [program, ...args] = command.split(' ');
  const env = { ...process.env, AMQP_PORT: broker().amqp.split(':')[1] };
  const child = spawn(
    process.execPath,
    ['--require', OTHER_PORT, `${TUTORIALS}${program}`, ...args],
    { env },
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  return { output: () => output, ended: once(child, 'close') };
}

describe.each(['', 'callback_api/'])('the tutorials in examples/tutorials/%s', (folder) => {
  it.each([
    ['receive.js', ['send.js'], /Received '?Hello World!/],
    ['worker.js', ['new_task.js job'], /Received 'job'[^]*Done/],
    ['receive_logs.js', ['emit_log.js news'], /\[x\] '?news/],
    [
      'receive_logs_direct.js error',
      ['emit_log_direct.js info no', 'emit_log_direct.js error yes'],
      /^[^]*CTRL\+C\.?\s+\[x\] error: ?'yes'/,
    ],
    [
      'receive_logs_topic.js kern.*',
      ['emit_log_topic.js user.error no', 'emit_log_topic.js kern.error yes'],
      /CTRL\+C\.?\s+\[x\] kern.error: ?'yes'/,
    ],
    ['rpc_server.js', ['rpc_client.js 10'], /Got 55/],
  ])('%s', async (receiver, senders, expected) => {
    const receiving = start(folder + receiver);
    await expect.poll(receiving.output).toMatch(/waiting/i);
    let output = '';
    for (const sender of senders) {
      const sending = start(folder + sender);
      const [code] = await sending.ended;
      if (code !== 0) throw new Error(sending.output());
      output += sending.output();
    }
    await expect.poll(() => receiving.output() + output).toMatch(expected);
  });
});
