/** Tests `npm run demo`. This command serves the demo page, and also starts a broker and the web console. */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const free = ['--port', '0', '--http-port', '0', '--kafka-port', '0'];

it('npm run demo prints the addresses of the board, the server and the console, and stops all of them', async () => {
  const command = join(import.meta.dirname, '../../scripts/demo.mjs');
  const child = spawn(process.execPath, [command, '--memory', ...free], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = new Promise((resolve) => child.on('exit', resolve));
  let output = '';
  for await (const text of child.stdout.setEncoding('utf8')) {
    output += text;
    if (output.includes('Ctrl-C')) break;
  }
  const [alone, joined, console] = output.match(/http:\S+/g)!;
  const page = await (await fetch(alone!)).text();
  expect(page).toContain('<title>Odradek');
  const server = new URL(joined!).searchParams.get('server');
  expect(console).toBe(`http://${server}/`);
  expect((await fetch(console!)).status).toBe(200);
  expect(await (await fetch(`http://${server}/readyz`)).text()).toContain('ok');
  child.kill('SIGINT');
  expect(await ended).toBe(0);
  await expect(fetch(console!)).rejects.toThrow('fetch failed');
});
