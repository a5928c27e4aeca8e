/**
 * Starts the servers for the test suite of kazoo, a Python client for ZooKeeper. A "side" is the implementation that
 * the suite runs against: Apache ZooKeeper or Odradek.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SMALL_JVM, startApacheEnsemble, type ApacheOptions } from '../ensemble-apache.ts';
import { startOdradekEnsemble } from '../ensemble-odradek.ts';
import type { Ensemble } from '../ensemble.ts';

export const SIDES = ['zookeeper', 'odradek'] as const;
export type Side = (typeof SIDES)[number];

/** The settings that kazoo's harness chooses for ZooKeeper. They depend on the test. */
export interface Wishes {
  readonly settings: readonly string[];
  readonly javaFlags: readonly string[];
  /** The users for SASL. */
  readonly jaas: string | null;
}

export const startSide = (
  side: Side,
  folder: string,
  wishes: Wishes,
  tls: NonNullable<ApacheOptions['tls']>,
): Promise<Ensemble> =>
  side === 'zookeeper' ? startApache(folder, wishes, tls) : startOdradek(folder, wishes);

/** Adds the settings that kazoo's harness gives to every server. */
const startApache = (
  folder: string,
  { settings, javaFlags, jaas }: Wishes,
  tls: NonNullable<ApacheOptions['tls']>,
): Promise<Ensemble> => {
  const users = join(folder, 'jaas.conf');
  writeFileSync(users, jaas ?? '');
  return startApacheEnsemble(folder, {
    tls,
    settings: [
      'maxClientCnxns=0',
      'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
      ...settings,
    ],
    javaFlags: [
      ...SMALL_JVM,
      '-Dfile.encoding=UTF-8',
      '-Dreadonlymode.enabled=true',
      // In its default mode, ZooKeeper refuses DIGEST-MD5, which the tests of SASL use.
      '-Dzookeeper.fips-mode=false',
      `-Djava.security.auth.login.config=${users}`,
      ...javaFlags,
    ],
  });
};

/** Translates the settings that Odradek has. A test that needs another setting runs without it. */
const startOdradek = (folder: string, { javaFlags }: Wishes): Promise<Ensemble> => {
  const superDigest = /superDigest=(\S+)/.exec(javaFlags.join(' '))?.[1];
  return startOdradekEnsemble(folder, {
    'zookeeper.max.connections.per.ip': '0',
    'zookeeper.four.letter.words': '*',
    ...(superDigest === undefined ? {} : { 'zookeeper.super.digest': superDigest }),
  });
};
