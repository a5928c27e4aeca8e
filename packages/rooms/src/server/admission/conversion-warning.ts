/**
 * Tells the developer of a schema that converts a field under the same name, such as cents to euros. A value that was read,
 * changed and written back is converted twice then, and no check can tell it from one that was meant as input.
 */
import { whenKnown } from '@odradek/client/maybe-promise';
import type { AnyTopic } from '../../app/rules.ts';
import type { Services } from '../services.ts';
import {
  convertedBetween,
  nameOfField,
  withConversions,
  type Converted,
} from './converted-values.ts';
import { decoded } from './decode.ts';

const CONVERTS_AGAIN =
  'a schema converts a field under the same name, so a value that is read, changed and published is converted twice: give the output another name than the input, such as `euros` and `cents`, or always publish input, for example from `schema.encode(row)`';

/** A conversion such as `trim` is harmless, and each write may have it. So a field is tried only a few times. */
const TRIALS_MAX = 8;
const FIELDS_MAX = 256;
/** Of the writes that no other check searches for conversions. */
const SAMPLES_MAX = 100;

interface Findings {
  readonly trialsByField: Map<string, number>;
  samples: number;
  isReported: boolean;
}

const findingsByServer = /*@__PURE__*/ new WeakMap<Services, Map<AnyTopic, Findings>>();

function findingsOf(services: Services, topic: AnyTopic): Findings {
  if (!findingsByServer.has(services)) findingsByServer.set(services, new Map());
  const all = findingsByServer.get(services)!;
  if (!all.has(topic)) all.set(topic, { trialsByField: new Map(), samples: 0, isReported: false });
  return all.get(topic)!;
}

/** True for a server's first writes of a topic. */
export function takeSample(services: Services, topic: AnyTopic): boolean {
  if (topic.value.schema === undefined) return false;
  const findings = findingsOf(services, topic);
  if (findings.samples === SAMPLES_MAX) return false;
  findings.samples++;
  return true;
}

/** Gives the schema its own results, and warns once for each topic if it changes them. */
export function warnOfSecondConversion(
  services: Services,
  topic: AnyTopic,
  {
    bytes,
    input,
    output,
  }: { readonly bytes: Uint8Array; readonly input: unknown; readonly output: unknown },
  converted: readonly Converted[],
): void {
  const findings = findingsOf(services, topic);
  if (findings.isReported || !takeTrial(findings, converted)) return;
  const again = withConversions(input, output);
  void whenKnown(decoded(services, topic, bytes, { isProbe: true }, again), (read) => {
    // A schema that refuses 12.5 euros as cents still accepts 13.
    const [field] =
      'reason' in read
        ? converted.filter(({ value }) => typeof value === 'number')
        : convertedBetween(again, read.value);
    if (field === undefined || findings.isReported) return;
    findings.isReported = true;
    services.logger.warn(CONVERTS_AGAIN, { topic: topic.name, field: nameOfField(field) });
  });
}

function takeTrial({ trialsByField }: Findings, converted: readonly Converted[]): boolean {
  let isDue = false;
  for (const field of new Set(converted.map(nameOfField))) {
    const count = trialsByField.get(field) ?? (trialsByField.size < FIELDS_MAX ? 0 : TRIALS_MAX);
    if (count === TRIALS_MAX) continue;
    trialsByField.set(field, count + 1);
    isDue = true;
  }
  return isDue;
}
