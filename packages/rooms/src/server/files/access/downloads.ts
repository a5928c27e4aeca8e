/** Gives a user the bytes of a file, for as long as a record that they see refers to it. */
import { availabilityOf } from '../availability.ts';
import { FileError, fileIsGone, fileIsLost } from '../contents/errors.ts';
import type { FilePlace, ReadyFile } from './api.ts';
import { reported } from './failures.ts';
import { noSuchFile, required, visibleFile } from './lookups.ts';
import type { Visitor } from './visitor.ts';

export async function openFile(visitor: Visitor, place: FilePlace): Promise<ReadyFile> {
  const { contents, services } = visitor.parts;
  const file = await visitor.ask(() => required(visibleFile(visitor, place)));
  const status = await availabilityOf(services, place.room, file);
  if (status === 'gone') throw fileIsGone();
  if (status === 'lost') throw fileIsLost();
  if (status === 'pending') throw new FileError('Pending', 'the file has not been uploaded yet');
  return {
    file,
    async read(range, check) {
      try {
        visitor.onEnd(await visitor.takeTurn('download'));
        const chunks = await contents.read(place.room, file, range, check);
        if (chunks === undefined) throw noSuchFile();
        return whileAllowed(visitor, place, chunks);
      } catch (error) {
        throw reported(visitor, error);
      }
    },
  };
}

async function* whileAllowed(
  visitor: Visitor,
  place: FilePlace,
  chunks: AsyncIterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  try {
    for await (const chunk of chunks) {
      if (!visitor.isAllowed) await visitor.ask(() => required(visibleFile(visitor, place)));
      visitor.parts.traffic.download.bytes += chunk.length;
      yield chunk;
    }
  } catch (error) {
    throw reported(visitor, error);
  }
}
