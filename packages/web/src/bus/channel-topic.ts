import { utf8Encode } from '@odradek/protocol/utf8';

/**
 * Returns the topic for a channel name. A channel name can be any text, but a topic name cannot. Each byte of an
 * invalid character is replaced by "_" and two hex digits. A "_" is replaced in the same way if it looks like the start
 * of such a sequence. So two different names never get the same topic, and most names do not change.
 */
export const channelTopic = (name: string): string =>
  name.replaceAll(/_(?=[0-9a-f]{2})|[^A-Za-z0-9._-]/gu, (character) =>
    [...utf8Encode(character)].map((byte) => `_${byte.toString(16).padStart(2, '0')}`).join(''),
  );
