/**
 * Records CPU profiles of a broker's main thread. The benchmark loads this module into the broker with Node's --import
 * flag, and passes an output folder in the `folder` query parameter of the module's URL. Each SIGUSR2 starts or stops
 * profiling. The profile is written to PID.cpuprofile in that folder.
 */
import { renameSync, writeFileSync } from 'node:fs';
import { Session } from 'node:inspector';
import { join } from 'node:path';

const query = new URL(import.meta.url).searchParams;
const file = join(query.get('folder')!, `${process.pid}.cpuprofile`);
const session = new Session();
let isRunning = false;

function toggle(): void {
  isRunning = !isRunning;
  if (isRunning) return session.post('Profiler.start');
  session.post('Profiler.stop', (_, { profile }) => {
    writeFileSync(`${file}.part`, JSON.stringify(profile));
    renameSync(`${file}.part`, file);
  });
}

session.connect();
session.post('Profiler.enable');
process.on('SIGUSR2', toggle);
if (query.has('fromStart')) toggle();
