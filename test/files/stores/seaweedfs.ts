/** Runs SeaweedFS on loopback, as a real server of S3 that checks signatures. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AwsClient } from 'aws4fetch';
import { findSeaweedFs } from '../../../scripts/setup/programs.mjs';
import { freePort } from '../../support/free-port.ts';
import { temporaryFolder } from '../../support/temporary-folder.ts';
import { until } from '../../support/until.ts';

export const CREDENTIALS = { accessKeyId: 'id-of-the-test', secretAccessKey: 'secret-of-the-test' };
/** Its writes would create a missing bucket. */
const ADMIN = { accessKeyId: 'admin', secretAccessKey: 'secret-of-the-admin' };

const identityOf = ({ accessKeyId, secretAccessKey }: typeof ADMIN, actions: string[]) => ({
  name: accessKeyId,
  credentials: [{ accessKey: accessKeyId, secretKey: secretAccessKey }],
  actions,
});

export interface SeaweedFs extends AsyncDisposable {
  /** The bucket `files` exists. */
  addressOf(bucketAndPrefix: string): string;
}

/** It holds back large writes during its first 15 s. */
export async function startSeaweedFs(): Promise<SeaweedFs> {
  const program = findSeaweedFs();
  if (program === undefined) throw new Error('SeaweedFS is missing: npm run setup -- --install');
  const folder = await temporaryFolder();
  const identities = [
    identityOf(ADMIN, ['Admin']),
    identityOf(CREDENTIALS, ['Read', 'Write', 'List']),
  ];
  await writeFile(join(folder.path, 's3.json'), JSON.stringify({ identities }));
  const flags: Record<string, string | number | boolean> = {
    dir: folder.path,
    ip: '127.0.0.1',
    'ip.bind': '127.0.0.1',
    'master.telemetry': false,
    'master.peers': 'none',
    'master.volumeSizeLimitMB': 256,
    'volume.max': 30,
    'volume.minFreeSpace': '1MiB',
    'filer.localSocket': join(folder.path, 'filer.sock'),
    s3: true,
    's3.config': 's3.json',
    's3.ip.bind': '127.0.0.1',
    's3.localSocket': join(folder.path, 's3.sock'),
    's3.port.iceberg': 0,
  };
  for (const part of ['master', 'volume', 'filer', 's3'])
    for (const port of ['port', 'port.grpc']) flags[`${part}.${port}`] = await freePort();
  const child = spawn(
    program,
    [
      '-logtostderr',
      'server',
      ...Object.entries(flags).map(([name, value]) => `-${name}=${value}`),
    ],
    {
      cwd: folder.path,
      env: { HOME: folder.path },
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  );
  let output = '';
  child.stderr.on('data', (text) => (output = (output + String(text)).slice(-4000)));
  const stop = async (): Promise<void> => {
    if (child.kill('SIGKILL')) await once(child, 'close');
    await folder[Symbol.asyncDispose]();
  };
  const endpoint = `http://127.0.0.1:${flags['s3.port']}`;
  const client = new AwsClient({ ...ADMIN, service: 's3', retries: 0 });
  const put = async (path: string, body: string): Promise<boolean> => {
    if (child.exitCode !== null) throw new Error('it has ended');
    const answer = await client.fetch(endpoint + path, { method: 'PUT', body }).catch(() => {});
    return answer?.ok === true;
  };
  try {
    await until(() => put('/files', ''));
    await until(() => put('/files/started', 'a volume takes this'));
  } catch (cause) {
    await stop();
    throw new Error(`SeaweedFS does not start:\n${output}`, { cause });
  }
  return { addressOf: (path) => `s3://${path}?endpoint=${endpoint}`, [Symbol.asyncDispose]: stop };
}
