/** Validates topic names according to Kafka's rules. */

const TOPIC_NAME_LENGTH_MAX = 249;

const LEGAL = /^[a-zA-Z0-9._-]+$/;

/**
 * Returns why the name is invalid, or null if it is valid. A valid name is also safe to use as a folder name, and as
 * part of a path in the ZooKeeper-like tree that stores the cluster's metadata.
 */
export const topicNameProblem = (name: string): string | null => {
  if (name.length === 0) return 'the topic name is empty';
  if (name === '.' || name === '..') return `the topic name cannot be "${name}"`;
  if (name.length > TOPIC_NAME_LENGTH_MAX) {
    return `the topic name is longer than ${TOPIC_NAME_LENGTH_MAX} characters`;
  }
  if (!LEGAL.test(name)) {
    return 'the topic name has characters other than ASCII letters, digits, ".", "_" and "-"';
  }
  return null;
};

/** For metrics systems names that differ only in "." and "_" are equal, so Kafka refuses the second one. */
export const collisionKey = (name: string): string => name.replaceAll('.', '_');
