/** Each of these takes one safeguard out of the host of durable actors. The bank's audit, or the comparison with XState, must notice that. */
import type { KnownBug } from './known-bug.ts';

const STATE_LOG = 'packages/actors/src/host/state-log.ts';
const STEPS = 'packages/actors/src/host/steps.ts';

export const ACTOR_BUGS: readonly Pick<KnownBug, 'name' | 'what' | 'edits'>[] = [
  {
    name: 'actors.noFencing',
    what: 'each host has transactional ids of its own, so a former owner can still commit',
    edits: [
      {
        file: STATE_LOG,
        find: '`${PREFIX}${kind.name}.${partition}`',
        replace:
          '`${PREFIX}${kind.name}.${partition}.${(cluster.hostId ??= cluster.host.random.uint32())}`',
      },
    ],
  },
  {
    name: 'actors.noTransaction',
    what: 'a turn is no transaction: its records take effect topic by topic, although a former owner is still fenced',
    edits: [
      {
        file: STATE_LOG,
        find: 'new Transactions(',
        replace: `((...args) => {
          const fenced = new Transactions(...args);
          const begin = async () => {
            const byTopic = new Map();
            const sendRecord = (topic, record) => new Promise((resolve) =>
              byTopic.set(topic, [...(byTopic.get(topic) ?? []), { record, resolve }]));
            const commit = async () => {
              for (const [topic, writes] of byTopic)
                await fenced.run((part) => {
                  for (const { record, resolve } of writes) part.sendRecord(topic, record).then(resolve, () => {});
                });
            };
            return { sendRecord, commit };
          };
          return { begin };
        })(`,
      },
    ],
  },
  {
    name: 'actors.earlyEffect',
    what: 'promises start before their step is stored',
    edits: [
      {
        file: 'packages/actors/src/host/term.ts',
        find: 'if (turn.steps > 0) await this.#store(turn);',
        replace: `for (const actor of turn.used) actor.live?.startEffects();
          if (turn.steps > 0) await this.#store(turn);`,
      },
    ],
  },
  {
    name: 'actors.noKeys',
    what: 'an event whose idempotency key was taken gets a step again',
    edits: [
      {
        file: STEPS,
        find: 'actor.keys.includes(entryOf(idempotencyKey, author))',
        replace: 'false',
      },
    ],
  },
  {
    name: 'actors.noWaiting',
    what: 'a host takes the events of a newer version',
    edits: [
      {
        file: 'packages/actors/src/step/resident.ts',
        find: 'eventVersion > version',
        replace: 'false',
      },
    ],
  },
  {
    name: 'actors.undefinedDropped',
    what: 'a field that is undefined is not stored',
    edits: [
      {
        file: 'packages/actors/src/records/json.ts',
        find: 'if (item !== value) (copy',
        replace: 'if (item !== value && value !== undefined) (copy',
      },
    ],
  },
  {
    name: 'actors.parentLost',
    what: 'a child loses its reference to the durable actor',
    edits: [
      {
        file: 'packages/actors/src/step/links.ts',
        find: 'actorAt(root, [...of, id]) : root;',
        replace: 'actorAt(root, [...of, id]) : undefined;',
      },
    ],
  },
];
