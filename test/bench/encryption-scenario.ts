/**
 * Measures how much TLS reduces a producer's throughput. The servers under test are Odradek, a baseline server that
 * discards the data, and optionally Apache Kafka. They differ in speed even without TLS, so compare the percentage that
 * each one loses rather than the throughput itself.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startKafka } from './apache-kafka.ts';
import type { Throughput } from './load.ts';
import {
  FLUSH_OFF,
  measureInTurns,
  WARMUP_MS,
  type Context,
  type Measurement,
} from './measurement.ts';
import { freePort } from './processes.ts';
import { load, odradek, rawServer, warmUp } from './programs.ts';
import { createTopic, type Target } from './wire.ts';

const SHAPE = { records: 16, recordBytes: 1000 };
const REQUESTS_IN_FLIGHT = 128;

export const encryption = async (context: Context): Promise<Measurement[]> => {
  const keystore = createKeystore(context.folder);
  const results: Measurement[] = [];

  const raw = await rawServer(context, 'drop');
  const encryptedRaw = await rawServer(context, 'drop', keystore);
  results.push(
    ...(await compare(context, 'raw loopback', 'raw', raw.target, {
      ...encryptedRaw.target,
      tls: true,
    })),
  );
  await raw.stop();
  await encryptedRaw.stop();

  const port = await freePort();
  const broker = await odradek(context, undefined, [
    '--set',
    `listeners=PLAINTEXT://127.0.0.1:0,WS://127.0.0.1:0,SSL://127.0.0.1:${port}`,
    '--set',
    `ssl.keystore.location=${keystore}`,
  ]);
  await createTopic(broker.target, 'encrypted', 1, FLUSH_OFF);
  results.push(
    ...(await compare(context, 'odradek', 'encrypted', broker.target, {
      host: '127.0.0.1',
      port,
      tls: true,
    })),
  );
  await broker.stop();

  if (!context.peers.has('kafka')) return results;
  const kafka = await startKafka(context, keystore);
  await warmUp(context, kafka.target);
  await createTopic(kafka.target, 'encrypted', 1);
  results.push(
    ...(await compare(context, 'apache kafka', 'encrypted', kafka.target, kafka.encrypted!)),
  );
  await kafka.stop();
  return results;
};

const compare = (
  context: Context,
  server: string,
  topic: string,
  plain: Target,
  encrypted: Target,
): Promise<Measurement[]> => {
  const sideOf = (side: string, target: Target) => ({
    side,
    measure: async () =>
      (
        await load<Throughput>(context, {
          kind: 'produce',
          target,
          topic,
          partitions: 1,
          acks: -1,
          ...SHAPE,
          depth: REQUESTS_IN_FLIGHT,
          warmupMs: WARMUP_MS,
          windowMs: context.windowMs,
        })
      ).mibPerSecond,
  });
  return measureInTurns(context, `TLS, ${server}: 1 KiB records, 16 KiB batches`, 'MiB/s', [
    sideOf('plain', plain),
    sideOf('TLS', encrypted),
  ]);
};

/** Creates a PEM file with a key and its self-signed certificate. */
const createKeystore = (folder: string): string => {
  const [key, certificate] = [join(folder, 'key.pem'), join(folder, 'certificate.pem')];
  const newKey = ['-newkey', 'rsa:2048', '-nodes', '-keyout', key, '-out', certificate];
  execFileSync('openssl', ['req', '-x509', ...newKey, '-days', '2', '-subj', '/CN=localhost'], {
    stdio: 'ignore',
  });
  const keystore = join(folder, 'keystore.pem');
  writeFileSync(keystore, Buffer.concat([readFileSync(key), readFileSync(certificate)]));
  return keystore;
};
