/**
 * Prepares the test suite of Apache Curator, a Java client library for ZooKeeper, to run against both ZooKeeper and
 * Odradek. This module downloads Curator's jars, compiles our own classes in `java/`, and lists the tests, which run
 * unchanged.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { fetchJars } from '../../support/java.ts';

/** run.mjs bundles this module into .cache/curator/. */
export const CACHE = fileURLToPath(new URL('.', import.meta.url));
export const ROOT = join(CACHE, '../..');
const SOURCES = join(ROOT, 'test/zookeeper/curator');
const POM = join(SOURCES, 'pom.xml');

export const SIDES = ['zookeeper', 'odradek'] as const;
export type Side = (typeof SIDES)[number];

export interface Suite {
  readonly versions: { readonly curator: string; readonly zookeeper: string };
  /** Each name is CLASS#METHOD, with the package of the class. */
  readonly tests: readonly string[];
  readonly classPaths: Readonly<Record<Side, string>>;
}

export const prepareSuite = async (): Promise<Suite> => {
  const pom = readFileSync(POM, 'utf8');
  const versionOf = (name: string): string => new RegExp(`<${name}.version>([^<]+)`).exec(pom)![1]!;
  const versions = { curator: versionOf('curator'), zookeeper: versionOf('zookeeper') };
  const jars = join(CACHE, `jars-${digest([pom])}`);
  const problem = existsSync(jars) ? undefined : await fetchJars(POM, jars);
  if (problem !== undefined) throw new Error(`Curator's jars are missing: ${problem}.`);

  // The classes in `java/both` are used with both servers. Those in `java/odradek` are used only with Odradek.
  const zookeeper = compileInFront('both', join(jars, '*'));
  const odradek = compileInFront('odradek', zookeeper);
  const testsJar = join(jars, `curator-recipes-${versions.curator}-tests.jar`);
  const names = execFileSync('java', ['-cp', zookeeper, 'RunTests', 'list', testsJar], {
    encoding: 'utf8',
  });
  return { versions, tests: names.trim().split('\n').sort(), classPaths: { zookeeper, odradek } };
};

/**
 * Compiles a folder of sources, unless that has been done. Returns the class path with these classes in front, so that
 * they replace Curator's classes of the same name.
 */
const compileInFront = (folder: string, classPath: string): string => {
  const sources = join(SOURCES, 'java', folder);
  const files = readdirSync(sources).map((it) => join(sources, it));
  const texts = files.map((it) => readFileSync(it, 'utf8'));
  const classes = join(CACHE, `classes-${folder}-${digest([classPath, ...texts])}`);
  if (!existsSync(classes) || readdirSync(classes).length === 0) {
    execFileSync('javac', ['-proc:none', '-cp', classPath, '-d', classes, ...files]);
  }
  return classes + delimiter + classPath;
};

const digest = (texts: readonly string[]): string =>
  createHash('sha256').update(texts.join('\0')).digest('hex').slice(0, 12);
