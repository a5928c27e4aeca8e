/**
 * Lists the sections of an AMQP 1.0 message. Each section is identified by a descriptor, which has a code and a name.
 */
import { isTyped, numberIn, textIn, type Value } from '../values/value.ts';

export const Section = {
  HEADER: 0x70,
  DELIVERY_ANNOTATIONS: 0x71,
  ANNOTATIONS: 0x72,
  PROPERTIES: 0x73,
  APPLICATION_PROPERTIES: 0x74,
  DATA: 0x75,
  SEQUENCE: 0x76,
  VALUE: 0x77,
  FOOTER: 0x78,
} as const;

/** In the order of the codes. */
const NAMES = [
  'amqp:header:list',
  'amqp:delivery-annotations:map',
  'amqp:message-annotations:map',
  'amqp:properties:list',
  'amqp:application-properties:map',
  'amqp:data:binary',
  'amqp:amqp-sequence:list',
  'amqp:amqp-value:*',
  'amqp:footer:map',
];

/** Returns undefined if the descriptor is not that of a section. */
export function sectionOf(descriptor: Value): number | undefined {
  const code = numberIn(descriptor) ?? Section.HEADER + NAMES.indexOf(textIn(descriptor) ?? '');
  return code >= Section.HEADER && code <= Section.FOOTER ? code : undefined;
}

export const isBodySection = (code: number | undefined): boolean =>
  code === Section.DATA || code === Section.SEQUENCE || code === Section.VALUE;

export const isList = (value: Value): boolean => isTyped(value) && value.type === 'list';
