/** `odradek room import` checks a whole file, compares it with its rooms, and only then writes what they lack. */
import { hash } from 'node:crypto';
import { createReadStream, statSync } from 'node:fs';
import type { Cluster } from '@odradek/client';
import { messageOf } from '@odradek/ports/errors';
import { storingTopicOf, topicOrTable, type App } from '@odradek/rooms/app';
import {
  ImportCheck,
  ImportWriter,
  WholeRooms,
  carriedOf,
  isEvent,
  type CarriedRecord,
  type ImportedRecord,
} from '@odradek/rooms/operator';
import { importApp } from '../../../host/app-file.ts';
import { EXIT_OK, UsageError, type World } from '../../../host/world.ts';
import { plural, printMessage } from '../../../output/messages.ts';
import { Progress } from '../../../output/progress.ts';
import { oneLine, writeJson } from '../../../output/table.ts';
import { withOperator } from '../operator.ts';
import { asStored } from './as-stored.ts';
import { BadLine, quoted } from './bad-line.ts';
import { checkOptions } from './check-options.ts';
import { checkFormat, isOfDocument, partsOfDocument } from './documents.ts';
import { ExportDoubts } from './export-doubts.ts';
import { fileRecordsOf, type FileRecord, type Place } from './file-records.ts';
import { importFiles } from './import-files.ts';
import type { ImportOptions } from './import-options.ts';
import { inputTextOf } from './input-text.ts';
import { Ledger, type Effect } from './ledger.ts';
import { lineOf } from './record-line.ts';
import { Remarks } from './remarks.ts';
import { Spool, type Entry } from './spool.ts';
import { KeyOrder, isOfTable, withNewKey } from './table-events.ts';

const BAD_LINES_SHOWN_MAX = 20;
const PROBLEM_LENGTH_MAX = 400;
const PREVIEW_ON_TERMINAL = 10;
const MAYBE_EDITED =
  'this may be an event that release 0.3.0 has imported, and that was edited since';
const MAYBE_CHANGED =
  'the event has no id, and its room has events that the file lacks. If one of them was imported from this line with another value, delete it';
/** Of rooms times topics. Their names are in memory. */
const PLACES_MAX = 1_000_000;

export async function importRooms(
  world: World,
  file: string,
  options: ImportOptions,
): Promise<number> {
  checkOptions(options);
  if (file !== '-' && statSync(file, { throwIfNoEntry: false })?.isDirectory() !== false)
    throw new UsageError(`there is no file ${file}`);
  const app = await importApp(options.appFile, '--app-file');
  return withOperator(world, { app: app.name, ...options }, async (operator, cluster, name) => {
    const check = new ImportCheck(cluster, app, await operator.topics());
    const { topic } = options;
    const problem =
      topic === undefined
        ? undefined
        : check.problemOfTopic(topic, topicOrTable(app, topic)?.version ?? 1);
    if (problem !== undefined) throw new UsageError(problem);
    const run = new Import(world, cluster, app, options);
    const rooms = new WholeRooms(cluster, name);
    try {
      await run.check(file === '-' ? world.stdin : createReadStream(file), check);
      await run.compare(rooms);
      await run.checkDoubts();
      await importFiles({ world, operator, appName: name }, app, run.records(), options);
      await run.write();
    } finally {
      await Promise.all([run.close(), rooms.close()]);
    }
    await run.report();
    return EXIT_OK;
  });
}

class Import {
  readonly #world: World;
  readonly #app: App;
  readonly #options: ImportOptions;
  readonly #progress: Progress;
  readonly #writer: ImportWriter;
  readonly #spool = new Spool();
  readonly #remarks = new Remarks();
  readonly #keyOrder: KeyOrder;
  #ledger: Ledger | undefined;
  /** The rooms of each topic, without its tables. */
  readonly #rooms = new Map<string, Set<string>>();
  #placeCount = 0;
  #badCount = 0;
  readonly #effects = { added: 0, replaced: 0, unchanged: 0 };

  constructor(world: World, cluster: Cluster, app: App, options: ImportOptions) {
    this.#world = world;
    this.#app = app;
    this.#options = options;
    this.#progress = new Progress(world);
    this.#writer = new ImportWriter(cluster);
    this.#keyOrder = new KeyOrder(app, options, this.#remarks);
  }

  /** Rejects unless all lines are good. */
  async check(chunks: AsyncIterable<Uint8Array>, check: ImportCheck): Promise<void> {
    const notes = new Set<string>();
    try {
      await this.#read(chunks, check, notes);
      await this.#index();
    } catch (cause) {
      if (cause instanceof UsageError) throw cause;
      throw new Error(`${oneLine(messageOf(cause))}\nnothing was written`, { cause });
    } finally {
      for (const note of [...notes, ...check.warnings, ...this.#remarks.take()])
        await this.#say(note);
    }
    this.#throwIfRefused();
    for (const { name, topic } of this.#app.handlers ?? [])
      if (this.#rooms.has(storingTopicOf(topic).name))
        await this.#say(`the handler ${name} is called for what is written to ${topic.name}`);
  }

  async compare(reader: WholeRooms): Promise<void> {
    let count = 0;
    for (const [topic, rooms] of this.#rooms)
      for (const room of rooms)
        for await (const part of reader.read(room, topic)) {
          this.#writer.locate(room, topic, part);
          const originals = new Map(
            (await part.originals()).map((it) => [it.offset, carriedOf(room, it)]),
          );
          for (const stored of part.records) {
            const record = carriedOf(room, stored, part.hasRows ? undefined : stored.offset);
            for (const each of this.#partsOf(record))
              this.#ledger!.find(each, originals.get(stored.offset), stored.isOfServer === true);
            if (stored.isFollowed && this.#ledger!.replaces(record))
              throw new Error(
                `the row ${quoted(record.key!)} of ${record.topic} in ${room} follows a table of a database: change it there\nnothing was written`,
              );
          }
          count += part.records.length;
          this.#progress.update(() => `compared ${plural(count, 'stored record')}, now in ${room}`);
        }
  }

  /** Rejects if only the user can tell whether a line would double an event. */
  async checkDoubts(): Promise<void> {
    if (!this.#ledger!.mayHaveDoubts || this.#options.maybeEdited !== undefined) return;
    for (const group of this.#spool.groups())
      for (const entry of group)
        if (this.#ledger!.effectOf(entry) === 'doubtful') await this.#refuse(entry, MAYBE_EDITED);
    if (this.#badCount > 0)
      await this.#say(
        'if these lines were imported before, pass --maybe-edited skip. If they are new, pass --maybe-edited add. If only some are new, delete the others from the file, and pass --maybe-edited add',
      );
    this.#throwIfRefused();
  }

  *records(): Iterable<CarriedRecord> {
    for (const group of this.#spool.groups()) for (const { record } of group) yield record;
  }

  /** One group at a time, so that an interruption leaves the beginning of each room's records, without a gap. */
  async write(): Promise<void> {
    const { dryRun, json } = this.#options;
    const { stdout } = this.#world;
    let previewed = json ? 0 : stdout.isTerminal ? PREVIEW_ON_TERMINAL : Infinity;
    for (const group of this.#spool.groups()) {
      const records = group.flatMap((entry) => this.#toWrite(entry) ?? []);
      if (!dryRun)
        await this.#writer.write(records).catch((cause: unknown) => {
          throw new Error(
            `${messageOf(cause)}\nthe import is incomplete: run it again to write the rest`,
            { cause },
          );
        });
      else if (previewed > 0) {
        await this.#progress.end();
        await stdout.write(records.slice(0, previewed).map(lineOf).join(''));
        previewed -= records.length;
      }
      const done = dryRun ? 'planned' : 'imported';
      this.#progress.update(
        () => `${done} ${group.at(-1)!.number} of ${this.#spool.count} records`,
      );
    }
  }

  async report(): Promise<void> {
    for (const remark of this.#remarks.take()) await this.#say(remark);
    const { dryRun = false, json } = this.#options;
    const { added, replaced, unchanged } = this.#effects;
    const rooms = new Set([...this.#rooms.values()].flatMap((names) => [...names])).size;
    if (json) return writeJson(this.#world, [{ rooms, added, replaced, unchanged, dryRun }]);
    const counts = `${added} added, ${replaced} replaced, ${unchanged} unchanged, in ${plural(rooms, 'room')}`;
    await this.#say(dryRun ? `dry run, nothing was written: ${counts}` : `imported: ${counts}`);
  }

  async close(): Promise<void> {
    this.#spool.close();
    this.#ledger?.close();
    await this.#progress.end();
    await this.#writer.close();
  }

  async #read(
    chunks: AsyncIterable<Uint8Array>,
    check: ImportCheck,
    notes: Set<string>,
  ): Promise<void> {
    const remarks = this.#remarks;
    const input = await inputTextOf(chunks, this.#options.encoding, remarks);
    const isNew = this.#options.topic !== undefined;
    const doubts = isNew ? undefined : new ExportDoubts(this.#app, remarks);
    for await (const each of fileRecordsOf(input, this.#app, this.#options, { notes, remarks })) {
      remarks.line = each.line;
      try {
        const given = await each.read();
        let problem = await check.problemOf(given, isNew);
        const record =
          isNew && problem === undefined ? await asStored(this.#app, given, remarks) : given;
        if (record !== given) problem = check.problemOfSize(record, isNew);
        if (problem !== undefined) throw new BadLine(problem);
        await doubts?.check(record);
        if (isOfDocument(this.#app, record)) {
          checkFormat(this.#app, record);
          notes.add(
            `the Yjs document in ${record.topic} is merged: later edits and deletions stay`,
          );
        }
        const formerly = isEvent(this.#app, record) ? await this.#formerEventOf(each) : undefined;
        for (const part of this.#partsOf(record)) this.#spool.add(each, part, formerly);
        if (each.isSuspect) remarks.add('advice', '', `it becomes one record: ${each.advice}`);
      } catch (error) {
        if (!(error instanceof BadLine)) throw error;
        await this.#refuse(each, error.message);
        if (each.advice !== undefined) notes.add(each.advice);
      }
      this.#progress.update(() => `checked ${this.#spool.count + this.#badCount} records`);
    }
    if (this.#spool.count + this.#badCount === 0) notes.add('the file has no records');
  }

  /** Undefined if release 0.3.0 has read the line in the same way, or has refused it. */
  async #formerEventOf({ readAsFormerly }: FileRecord): Promise<CarriedRecord | undefined> {
    try {
      return readAsFormerly && (await asStored(this.#app, await readAsFormerly()));
    } catch (error) {
      if (error instanceof BadLine) return undefined;
      throw error;
    }
  }

  async #index(): Promise<void> {
    const ledger = (this.#ledger = new Ledger(this.#app, this.#spool));
    for (const group of this.#spool.groups()) {
      for (const entry of group) {
        const { room, topic, key, id } = entry.record;
        this.#addPlace(room, topic.split('/')[0]!);
        const earlier = ledger.expect(entry);
        if (earlier === undefined) continue;
        if (id !== undefined && !earlier.isEqual)
          await this.#refuse(entry, `another event has the id ${id} in line ${earlier.line}`);
        // An export has a row again if it was changed meanwhile.
        else if (this.#options.topic !== undefined)
          await this.#refuse(entry, `the key ${quoted(key!)} is also in line ${earlier.line}`);
      }
      this.#progress.update(
        () => `indexed ${group.at(-1)!.number} of ${this.#spool.count} records`,
      );
    }
  }

  #partsOf(record: CarriedRecord): CarriedRecord[] {
    return isOfDocument(this.#app, record) ? partsOfDocument(record) : [record];
  }

  /** Counts the entry. Undefined if it need not be written. */
  #toWrite(entry: Entry): ImportedRecord | undefined {
    const { record, line } = entry;
    const effect = this.#settledEffectOf(entry);
    switch (effect) {
      case 'superseded':
        return undefined;
      case 'kept':
        this.#remarks.add(
          effect,
          '',
          'the room has this event with another value, which stays',
          line,
        );
        this.#effects.unchanged++;
        return undefined;
      case 'renamed':
        this.#remarks.add(
          effect,
          '',
          'another event of the room has its id, so it gets a new one',
          line,
        );
        this.#effects.added++;
        return isOfTable(record) ? withNewKey(record) : { ...record, id: spareIdOf(record) };
      case 'added':
        this.#effects.added++;
        this.#keyOrder.check(entry);
        return isOfTable(record) && record.key === null ? withNewKey(record) : record;
      default:
        this.#effects[effect]++;
        return effect === 'unchanged' ? undefined : record;
    }
  }

  #settledEffectOf(entry: Entry): Exclude<Effect, 'doubtful' | 'probably new'> {
    const effect = this.#ledger!.effectOf(entry);
    const { maybeEdited } = this.#options;
    if (effect === 'added' && this.#ledger!.mayBeChangedEvent(entry.record))
      this.#remarks.add('maybe changed', '', MAYBE_CHANGED, entry.line);
    if (effect !== 'doubtful' && effect !== 'probably new') return effect;
    if (maybeEdited === undefined) {
      const text = `${MAYBE_EDITED}. It is added, because the file has none of the other events from then. If it is a double, delete it and pass --maybe-edited skip in future`;
      this.#remarks.add(effect, '', text, entry.line);
    }
    return maybeEdited === 'skip' ? 'kept' : 'added';
  }

  #throwIfRefused(): void {
    const shown =
      this.#badCount > BAD_LINES_SHOWN_MAX ? `, the first ${BAD_LINES_SHOWN_MAX} are above` : '';
    if (this.#badCount > 0)
      throw new Error(`${plural(this.#badCount, 'bad line')}${shown}: nothing was written`);
  }

  #addPlace(room: string, topic: string): void {
    const rooms = this.#rooms.get(topic) ?? new Set();
    if (rooms.has(room)) return;
    if (++this.#placeCount > PLACES_MAX)
      throw new Error(`the file has more than ${PLACES_MAX} pairs of a room and a topic: split it`);
    this.#rooms.set(topic, rooms.add(room));
  }

  async #refuse({ line, item = 1 }: Place, problem: string): Promise<void> {
    if (++this.#badCount > BAD_LINES_SHOWN_MAX) return;
    const place = item === 1 ? `line ${line}` : `line ${line}, item ${item}`;
    await this.#say(`${place}: ${problem.slice(0, PROBLEM_LENGTH_MAX)}`);
  }

  async #say(text: string): Promise<void> {
    await this.#progress.end();
    await printMessage(this.#world, oneLine(text));
  }
}

/** An id whose first part no offset reaches. The event's place in the log could give it the id of a later line. */
function spareIdOf({ id, value }: CarriedRecord): string {
  const digest = hash('sha256', Buffer.concat([Buffer.from(id!), value ?? Buffer.of()]), 'buffer');
  return `${10 ** 15 + digest.readUIntLE(0, 6)}@${id!.split('@')[1]}`;
}
