/**
 * Tests that a simulation with the same seed always runs in the same way. The simulator runs a whole cluster in virtual
 * time, and computes a hash over all events and bytes. Every run must produce the same hash, whether the simulator runs
 * in Node or in a web worker.
 */
import { build } from 'esbuild';
import { runInThisContext } from 'node:vm';
import type { SimulationOptions, SimulationResult } from '@odradek/simulator';
import { describe, expect, it } from 'vitest';
import { sharedChromium } from '../support/shared-chromium.ts';
import { patientPage } from '../support/patient-context.ts';

type Simulation = Omit<SimulationOptions, 'jobs'>;
const SIMULATIONS: readonly Simulation[] = [
  { seed: 1, seconds: 10, brokers: 2, shape: 'each' },
  { seed: 2, seconds: 8, brokers: 3, shape: 'one' },
  { seed: 3, seconds: 5, brokers: 'mixed', shape: 'one' },
];

/** Each simulation runs three times, possibly on a busy machine. */
const TIMEOUT_MS = 180_000;

/** Bundles the simulator and everything that it needs into one script, which defines the global function `simulate`. */
const bundled = async (): Promise<string> => {
  const { outputFiles } = await build({
    stdin: {
      contents: `import { simulate } from '@odradek/simulator';
        import { hostJobs } from '@odradek/simulator/testing';
        globalThis.simulate = (options) => simulate({ ...options, jobs: hostJobs() });`,
      resolveDir: import.meta.dirname,
    },
    bundle: true,
    write: false,
    format: 'iife',
    // 'neutral' works in every host, without the modules of Node.
    platform: 'neutral',
    mainFields: ['module', 'main'],
    target: 'es2022',
    logLevel: 'error',
  });
  return outputFiles[0]!.text;
};

describe('a simulation', () => {
  it(
    'has the same trace in two runs in Node and in a run in Chromium',
    async () => {
      const script = await bundled();
      const [inNode, again] = await hashesInNode(script);
      expect(new Set(inNode).size).toBe(SIMULATIONS.length);
      expect(again).toEqual(inNode);
      const browser = sharedChromium();
      try {
        const page = await patientPage(browser);
        const inWorker = await page.evaluate(pageScript(script));
        expect(inWorker).toEqual(inNode);
      } finally {
        await browser.close();
      }
    },
    TIMEOUT_MS,
  );
});

/** The script is a string, because the types of a page's globals are not available in this file. */
function pageScript(script: string): string {
  const work = `self.onmessage = async ({ data }) => {
    const hashes = [];
    for (const options of data) hashes.push((await simulate(options)).hash);
    self.postMessage(hashes);
  };`;
  return `new Promise((resolve, reject) => {
    const parts = [${JSON.stringify(script)}, ${JSON.stringify(work)}];
    const worker = new Worker(URL.createObjectURL(new Blob(parts, { type: 'text/javascript' })));
    worker.onmessage = ({ data }) => resolve(data);
    worker.onerror = ({ message }) => reject(new Error(message));
    worker.postMessage(${JSON.stringify(SIMULATIONS)});
  })`;
}

/** The hashes of two runs. */
async function hashesInNode(script: string): Promise<readonly [string[], string[]]> {
  // With `import`, Vitest would first transform the whole bundle.
  const run = runInThisContext(`'use strict';${script};globalThis.simulate`, 'simulator.js') as (
    options: Simulation,
  ) => Promise<SimulationResult>;
  const hashes: [string[], string[]] = [[], []];
  for (const round of hashes)
    for (const options of SIMULATIONS) round.push((await run(options)).hash);
  return hashes;
}
