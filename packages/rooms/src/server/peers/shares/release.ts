/**
 * Names the release of an app. An owner judges pages and calls by its own rules, so only servers with the same release may
 * share rooms.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import { utf8Encode } from '@odradek/protocol/utf8';
import type { App } from '../../../app/rules.ts';

/**
 * A digest of `build` and of all that the app's definition shows. The definition alone is not enough: the source of a rule
 * stays the same when a function that it calls changes. So the host names the `build` of the code.
 */
export function releaseOf(app: App, build: string): string {
  const topics = [...app.topics.values(), ...(app.tables?.values() ?? [])];
  const definition = {
    build,
    topics: topics.map((it) => [it.name, it.version, it.migrate, it.keep, it.merge, it.indexes]),
    files: app.hasFiles ? topics.map((it) => it.files) : undefined,
    // A pattern, read as the name of a room, matches itself, or else an earlier pattern that takes all its rooms.
    rooms: app.patterns?.map((pattern) => [pattern, app.rulesOf(pattern)]),
    links: app.links?.map(({ parent, child }) => ({ parent, child })),
    mutations: Array.from(app.mutations?.values() ?? [], (it) => [it.name, it.topic.name, it.run]),
    handlers: app.handlers?.map(({ name, topic }) => [name, topic.name]),
    authenticate: app.authenticate,
    origins: app.origins,
    backendKeys: app.backendKeys,
    limits: app.limits,
  };
  return bytesToHex(sha256(utf8Encode(JSON.stringify(definition, asJson))));
}

function asJson(_: string, value: unknown): unknown {
  if (typeof value === 'function' || typeof value === 'bigint') return String(value);
  return value instanceof Map || value instanceof Set ? [...value] : value;
}
