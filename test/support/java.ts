/**
 * Runs Apache Kafka's own programs, so that tests can compare Odradek with them. Maven downloads Kafka's jars once into
 * .cache/, and the installed `java` runs them. A missing Java or Maven is an error, so only campaigns use this module
 * to run a program.
 */
import { execFile, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { run, type Finished } from './run.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const POM = join(ROOT, 'test/java/pom.xml');
const JAVA_VERSION_MIN = 25;
const FETCH_TIMEOUT_MS = 300_000;
/**
 * The start of the JVM takes most of the time of a tool. These flags make it shorter: one compiler, a serial collector,
 * and no logging.
 */
const JAVA_FLAGS = [
  '-Xmx256m',
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
  // Kafka's jars need both. Without these, Java warns on stderr, where the tests look for the tools' errors.
  '--enable-native-access=ALL-UNNAMED',
  '--sun-misc-unsafe-memory-access=allow',
];

export interface Kafka {
  /** The version of Apache Kafka, for example "4.3.1". */
  readonly version: string;
  /** The arguments with which `java` runs one of Kafka's classes. */
  command(mainClass: string, ...args: string[]): string[];
  run(
    mainClass: string,
    args: readonly string[],
    options?: { input?: string; timeoutMs?: number },
  ): Promise<Finished>;
}

export const kafkaVersion = (): string =>
  /<kafka\.version>([^<]+)</.exec(readFileSync(POM, 'utf8'))![1]!;

/**
 * For test files that `npm run test:system` runs too. They register their comparison with Apache Kafka only if this function
 * returns one, which it does in the campaign `apache-kafka` (TEST_KAFKA=1).
 */
export const kafkaToCompare = async (): Promise<Kafka | undefined> =>
  process.env['TEST_KAFKA'] === '1' ? findKafka() : undefined;

export const findKafka = async (): Promise<Kafka> => {
  const version = kafkaVersion();
  const jars = join(ROOT, '.cache', `kafka-${version}`);
  if (javaVersion() < JAVA_VERSION_MIN) {
    throw without(`install Java ${JAVA_VERSION_MIN} or newer`);
  }
  if (!existsSync(jars)) {
    const problem = await fetchJars(POM, jars);
    if (problem !== undefined) throw without(problem);
  }
  const command = (mainClass: string, ...args: string[]): string[] => [
    ...JAVA_FLAGS,
    '-cp',
    join(jars, '*'),
    mainClass,
    ...args,
  ];
  return {
    version,
    command,
    run: (mainClass, args, options) => run('java', command(mainClass, ...args), options),
  };
};

const without = (advice: string): Error => new Error(`Apache Kafka cannot be run: ${advice}`);

/** 0 if Java is not installed. */
const javaVersion = (): number => {
  const { stderr } = spawnSync('java', ['-version'], { encoding: 'utf8' });
  return Number(/version "(\d+)/.exec(stderr ?? '')?.[1] ?? 0);
};

/** Returns advice for the user if the download fails. */
export const fetchJars = async (pom: string, folder: string): Promise<string | undefined> => {
  const part = `${folder}.${process.pid}.part`;
  try {
    const args = [
      '-q',
      '-B',
      '-f',
      pom,
      'dependency:copy-dependencies',
      `-DoutputDirectory=${part}`,
    ];
    await promisify(execFile)('mvn', args, { timeout: FETCH_TIMEOUT_MS });
    renameSync(part, folder);
    return undefined;
  } catch (error) {
    rmSync(part, { recursive: true, force: true });
    if ((error as NodeJS.ErrnoException).code === 'ENOENT')
      return "install Maven, Debian's package maven";
    // Another run may have downloaded the jars at the same time.
    return existsSync(folder)
      ? undefined
      : 'Maven could not fetch the jars: try again where its registry can be reached';
  }
};
