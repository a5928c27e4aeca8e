/**
 * Runs a code block from the documentation, as a reader would do. Only the broker's address differs: the code connects
 * to a broker that the test has started.
 */
import { spawn } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, transform } from 'esbuild';
import { until } from '../support/until.ts';
import type { Block } from './blocks.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
/** A folder in which scripts/package.mjs has installed the package. */
export const READER = join(ROOT, '.cache/reader');
export const COMMAND = join(READER, 'node_modules/odradek/dist/bin/odradek.cjs');
const TIMEOUT_MS = 120_000;

/** Native modules, and modules that load files from their own folder, cannot be bundled. */
const NOT_BUNDLED = ['@node-rs/crc32', 'bufferutil', '@bokuweb/zstd-wasm'];

export interface BlockContext {
  /** True if the programs of the page import the workspaces of this checkout instead of the package. */
  readonly isCheckout: boolean;
  readonly kafka: string;
  readonly http: string;
  /** The working directory of the programs. */
  readonly folder: string;
  /** JavaScript that defines what the page assumes to exist. It runs before the block. */
  readonly setup: string;
}

/** Replaces the default addresses of a broker with those of the test's broker. */
export const withAddresses = (
  code: string,
  { kafka, http }: Pick<BlockContext, 'kafka' | 'http'>,
): string =>
  code
    .replaceAll(/(127\.0\.0\.1|localhost):9092/g, kafka)
    .replaceAll(/(127\.0\.0\.1|localhost):9094/g, http);

export async function runBlock(block: Block, name: string, context: BlockContext): Promise<string> {
  const code = withAddresses(block.code, context);
  if (block.language === 'sh')
    return finish(
      block,
      ['bash', '-e', '-o', 'pipefail', '-c', code.replaceAll('npx odradek', `node ${COMMAND}`)],
      context,
    );
  const path = join(READER, `${name}-${process.pid}.mjs`);
  const text = `${context.setup}${code}`;
  writeFileSync(path, await (context.isCheckout ? bundled(text) : asJavaScript(block, text)));
  return finish(block, [process.execPath, path], context).finally(() => rmSync(path));
}

/** Removes the types of TypeScript, and compiles JSX. JavaScript is not changed. */
export async function asJavaScript({ language }: Block, code: string): Promise<string> {
  if (language === 'js') return code;
  const stripped = await transform(code, { loader: 'tsx', jsx: 'automatic', target: 'node26' });
  return stripped.code;
}

/**
 * Bundles a program with the sources of this checkout. They are TypeScript, which the oldest supported Node cannot run.
 */
async function bundled(contents: string): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: ROOT, loader: 'ts' },
    write: false,
    bundle: true,
    platform: 'node',
    format: 'esm',
    target: 'node26',
    external: NOT_BUNDLED,
    banner: {
      js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);",
    },
    logLevel: 'silent',
  });
  return outputFiles[0]!.text;
}

/**
 * Runs a program until it ends or has printed the expected text, and returns its output. The program gets its own
 * process group, so that its children can be stopped too.
 */
async function finish(
  { runsUntil, code: text }: Block,
  [program, ...args]: readonly string[],
  { folder, kafka }: BlockContext,
): Promise<string> {
  const child = spawn(program!, args, {
    cwd: folder,
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, ODRADEK_BROKERS: kafka, NO_COLOR: '1' },
  });
  const handlesInterrupt = text.includes("'SIGINT'");
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  let code: number | null | undefined;
  const closed = new Promise<void>((resolve) =>
    child.once('close', (ended) => {
      code = ended ?? -1;
      resolve();
    }),
  );
  try {
    await until(
      () => code !== undefined || (runsUntil !== undefined && output.includes(runsUntil)),
      TIMEOUT_MS,
    ).catch(() => {
      throw new Error(
        `the program did not ${runsUntil === undefined ? 'end' : `print "${runsUntil}"`}:\n${output}`,
      );
    });
    if (runsUntil === undefined ? code !== 0 : !output.includes(runsUntil))
      throw new Error(`the program ended with ${code}:\n${output}`);
    return output;
  } finally {
    if (code === undefined) {
      // The code handles Ctrl-C, so the test stops it in this way.
      if (handlesInterrupt) {
        child.kill('SIGINT');
        await until(() => code !== undefined, TIMEOUT_MS).catch(() => {
          process.kill(-child.pid!, 'SIGKILL');
          throw new Error(`the program did not end after Ctrl-C:\n${output}`);
        });
      } else process.kill(-child.pid!, 'SIGKILL');
    }
    await closed;
  }
}
