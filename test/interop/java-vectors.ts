/**
 * Computes the expected results for vectors.test.ts with Apache Kafka's own classes, by running the Java program
 * golden/Vectors.java. The program reads the test cases (vector-cases.ts), one line of JSON each, and prints one or
 * more lines of results per case.
 */
import { fileURLToPath } from 'node:url';
import type { Kafka } from '../support/java.ts';
import { keyCases, groupCases } from './vector-cases.ts';

const PROGRAM = fileURLToPath(new URL('golden/Vectors.java', import.meta.url));
const TIMEOUT_MS = 120_000;

/** Returns undefined if the installed Java has no compiler. */
export const javaVectors = async (kafka: Kafka): Promise<readonly string[] | undefined> => {
  const cases = [...keyCases(), ...groupCases()].map((it) => JSON.stringify(it));
  const { code, stdout, stderr } = await kafka.run(PROGRAM, [], {
    input: `${cases.join('\n')}\n`,
    timeoutMs: TIMEOUT_MS,
  });
  if (code !== 0 && /jdk\.compiler/.test(stderr)) {
    process.stderr.write(
      "Java tests: this Java has no compiler. Install Debian's default-jdk-headless to create the vectors again.\n",
    );
    return undefined;
  }
  if (code !== 0) throw new Error(`Vectors.java exited with ${code}:\n${stderr}`);
  return stdout.toString().trimEnd().split('\n');
};
