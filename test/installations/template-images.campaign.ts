/** Runs the Dockerfile of each template without Docker (image.ts), after the source of its Odradek was deleted. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { TEMPLATES } from '../../packages/cli/src/commands/new/templates.ts';
import { ACCESS } from '../support/template-access.ts';
import { freePort } from '../support/free-port.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';
import { until } from '../support/until.ts';
import { Image } from './image.ts';
import { ROOT, copyBuild } from './installation.ts';

const COMMAND = join(ROOT, '.cache/reader/node_modules/odradek/dist/bin/odradek.cjs');

it.each(Object.keys(TEMPLATES).filter((name) => name !== 'edge'))(
  'the image of %s becomes healthy, serves its page and stops cleanly',
  async (template) => {
    await using folder = await temporaryFolder();
    const [source, app] = [join(folder.path, 'odradek'), join(folder.path, 'app')];
    copyBuild(source);
    execFileSync(process.execPath, [COMMAND, 'new', app, '-t', template, '--odradek', source], {
      stdio: 'pipe',
    });
    rmSync(source, { recursive: true });
    using image = new Image(join(app, 'Dockerfile'), app);
    for (const gone of [app, image.within('/source')]) rmSync(gone, { recursive: true });
    const cwd = image.within('/app');
    expect(existsSync(join(cwd, 'node_modules/vite'))).toBe(false);

    const PORT = String(await freePort());
    const ORIGIN = `http://127.0.0.1:${PORT}`;
    expect(image.environment['HOST']).toBe('0.0.0.0');
    const env = {
      ...image.environment,
      ...ACCESS,
      HOST: '127.0.0.1',
      PORT,
      ORIGIN,
      BROKER_PORT: '0',
    };
    const isHealthy = (): boolean =>
      spawnSync(image.health[0]!, image.health.slice(1), { cwd, env }).status === 0;
    expect(isHealthy()).toBe(false);
    const container = spawn(image.command[0]!, image.command.slice(1), {
      cwd,
      env,
      stdio: 'inherit',
    });
    onTestFinished(() => void container.kill('SIGKILL'));
    await until(isHealthy);
    expect(await (await fetch(ORIGIN)).text()).toContain('/assets/');
    container.kill('SIGTERM');
    expect(await once(container, 'close')).toEqual([0, null]);
    expect(readdirSync(image.within('/data'), { recursive: true }).join()).toContain(
      '.kafka_cleanshutdown',
    );
  },
);
