/**
 * Implements `odradek link promote`. A cluster link copies topics from another cluster, and promoting the link makes
 * these copies writable. The command waits until all records have been copied and the promotion is complete.
 */
import { describeLinks, promoteLink } from '@odradek/client/links';
import type { ClientOptions } from '../../connection/connect-options.ts';
import { withCluster } from '../../connection/connect.ts';
import { lagOf } from './link.ts';
import { plural, printMessage } from '../../output/messages.ts';
import { Progress } from '../../output/progress.ts';
import { writeJson } from '../../output/table.ts';
import { EXIT_OK } from '../../host/world.ts';
import type { World } from '../../host/world.ts';

export interface PromoteOptions extends ClientOptions {
  readonly force?: boolean;
}

const POLL_INTERVAL_MS = 300;
const FILES_NOTE =
  "a link copies no files of rooms: if these topics refer to some, give the app's servers their store or a copy (docs/operating/files.md)";

export const promote = (
  world: World,
  name: string,
  { force = false, json, ...connect }: PromoteOptions,
): Promise<number> =>
  withCluster(world, connect, async (cluster) => {
    const { clock } = cluster.host;
    const progress = new Progress(world);
    await promoteLink(cluster, name, force);
    for (;;) {
      const [link] = await describeLinks(cluster, [name]);
      if (link === undefined) throw new Error(`link ${name} was deleted`);
      const { state, reason, topics } = link;
      if (state === 'finished') {
        await progress.end();
        if (json) await writeJson(world, [{ link: name, promoted: true, incomplete: reason }]);
        else
          await printMessage(world, `promoted ${plural(topics.length, 'topic')} of link ${name}`);
        if (!json && reason !== undefined) await printMessage(world, `warning: ${reason}`);
        // Only the source knows whether the topics belong to an app, unless its state topic is among them.
        if (!json || topics.some(({ topic }) => topic.startsWith('odradek.rooms.')))
          await printMessage(world, FILES_NOTE);
        return EXIT_OK;
      }
      if (state !== 'finishing') {
        await progress.end();
        throw new Error(reason ?? `the promotion of link ${name} was interrupted: try again`);
      }
      progress.update(() => {
        const lag = lagOf(link);
        const rest = lag === undefined ? 'waiting for the source' : `${lag} offsets left to copy`;
        return `link ${name}: ${rest}${reason === undefined ? '' : ` (${reason})`}`;
      });
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, POLL_INTERVAL_MS));
    }
  });
