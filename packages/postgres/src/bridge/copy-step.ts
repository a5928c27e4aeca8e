/**
 * Reads a step of a first copy. It has the same effect as `odradek.walk`, but is made for ids that `odradek.shown` does not
 * know yet. Their rows need no comparison, so one statement evaluates them, records them, and joins their values into one text.
 * The few ids that are known, because their rows have changed during the copy or the step is repeated, go to `odradek.refresh`.
 *
 * This is a statement of the bridge and no function of the schema, so it works with every schema of format 2.
 */
import { utf8Write } from '@odradek/protocol/utf8';
import { literal } from '../pool.ts';
import { STEP_BYTES_MAX } from '../schema/reconciliation.ts';
import { LOCALLY_ON_OWN_TABLES } from '../schema/settings.ts';
import type { Cursors } from './cursors.ts';
import type { Progress } from './progress.ts';
import { describingStep, fetchStep } from './step-queries.ts';
import type { Piece, WalkOptions, WalkStep, Wanted } from './step-queries.ts';

/** So many rows are validated, compared and written before the next ones, so that turns are short and objects die young. */
const PIECE_ROWS = 250;
const LINE_FEED = 10;

/** Some rows, with one array for each field. Postgres makes these much faster than an array for each row. */
interface Columns {
  readonly rooms: readonly string[];
  readonly keys: readonly string[];
  readonly versions: readonly number[];
  readonly problems: readonly (string | null)[];
}

/** Each `Columns` is followed by its values, with a line for each. An empty line is null: the text of a `jsonb` is never empty, and has no line break. */
type Answers = [
  description: Omit<WalkStep, 'rows' | 'isRelayed' | 'characters'>,
  ofNewIds?: Columns,
  linesOfNewIds?: string,
  ofKnownIds?: Columns,
  linesOfKnownIds?: string,
];

/**
 * Gives the `Columns` and the lines of the relation `found`, which has the columns of `odradek.refresh`. Values that
 * are too large for one step are not joined, because they might not even fit into one text.
 */
const packing = (recordBytes: number): string => `
  select count(*) as count, coalesce(sum(bytes) filter (where bytes <= ${recordBytes}), 0) as bytes, bool_or(is_new) as has_new,
    json_build_object(
      'rooms', coalesce(array_agg(room), '{}'), 'keys', array_agg(key), 'versions', array_agg(version),
      'problems', array_agg(case
        when bytes > ${recordBytes} then format('the value has %s bytes, and may have ${recordBytes}', bytes) else problem
      end)
    )::text as columns,
    coalesce(string_agg(case when bytes <= ${recordBytes} then value else '' end, chr(10)) filter (where (
      select cardinality(ids) <= 1 or coalesce(sum(bytes), 0) <= ${STEP_BYTES_MAX}
      from (select octet_length(value) as bytes from found) as it where bytes <= ${recordBytes}
    )), '') as lines
  from (select *, octet_length(value) as bytes from found) as it`;

function copying(
  { report, revision, audience, after, idsAtOnce }: Progress,
  { recordBytes, skipsLocked }: WalkOptions,
): string {
  const block = `#variable_conflict use_column
  declare
    source odradek.audiences := (
      select audiences from odradek.audiences join odradek.topics using (topic)
      where topic = ${literal(report.topic)} and revision = ${revision} and id = ${audience} and problem is null
    );
    asked integer := ${idsAtOnce};
    ids text[];
    new_ids text[];
    known_ids text[];
    of_new record;
    of_known record;
    row_count bigint := 0;
    any_new boolean := false;
    last_id text;
    all_columns text[];
    all_lines text[];
  begin
    begin
      while source.id is not null loop
        ids := array(select odradek.list(source, ${after === null ? null : literal(after)}, asked));
        select coalesce(array_agg(id) filter (where is_known is null), '{}'), coalesce(array_agg(id) filter (where is_known), '{}')
        into new_ids, known_ids from (
          select id, (select true from odradek.shown where audience = source.id and shown.id = listed.id limit 1) as is_known
          from (select distinct unnest(ids) as id) as listed offset 0
        ) as it;

        with found as (
          select distinct on (1, 2, 3) room collate "C", key collate "C", id collate "C", value, problem, source.version,
            hashtextextended(value collate "C", source.version) as digest, value is not null as is_new
          from odradek.evaluate(source, new_ids) order by 1, 2, 3, digest
        ), added as (
          insert into odradek.shown (place, digest, audience, id, room, key)
          select odradek.place(source.topic, room, key), digest, source.id, id, room, key from found where is_new
        )
        ${packing(recordBytes)} into of_new;

        -- This comes last, and runs without ids too, because it fails if a table was rewritten after the snapshot.
        with found as (select * from odradek.refresh(source, known_ids, false))
        ${packing(recordBytes)} into of_known;

        any_new := any_new or (of_new.has_new or of_known.has_new) is true;
        if of_new.bytes + of_known.bytes <= ${STEP_BYTES_MAX} or cardinality(ids) <= 1 then
          row_count := of_new.count + of_known.count;
          last_id := case when cardinality(ids) = asked then ids[asked] end;
          all_columns := array[of_new.columns, of_known.columns];
          all_lines := array[of_new.lines, of_known.lines];
          exit;
        end if;
        -- The values are too large for one step. Those that are left out now come as known ones in the next steps.
        asked := greatest(1, floor(cardinality(ids) * ${STEP_BYTES_MAX / 2}.0 / (of_new.bytes + of_known.bytes)));
      end loop;
    exception when others then
      if not odradek.suspend(source.id, sqlstate, sqlerrm, ${skipsLocked}) then raise; end if;
    end;
    execute 'declare odradek_step no scroll cursor with hold for
      select $1 as answer, null as lines union all select * from unnest($2, $3)'
    using json_build_object('after', last_id, 'hasNew', any_new, ${describingStep(report.topic, 'row_count')})::text,
      all_columns, all_lines;
  end`;
  return `${LOCALLY_ON_OWN_TABLES}; do ${literal(block)}`;
}

/** `lines` has the values in UTF-8. Each piece copies its part, because the server may keep a value. */
function piecesOf({ rooms, keys, versions, problems }: Columns, lines: Uint8Array): Piece[] {
  const pieces: Piece[] = [];
  let offset = 0;
  for (let first = 0; first < rooms.length; first += PIECE_ROWS) {
    const last = Math.min(rooms.length, first + PIECE_ROWS) - 1;
    const from = offset;
    for (let at = first; at <= last; at++) offset = lines.indexOf(LINE_FEED, offset) + 1;
    const part = lines.subarray(from, offset);
    pieces.push(() => {
      const bytes = part.slice();
      const rows: Wanted[] = [];
      let start = 0;
      for (let at = first; at <= last; at++) {
        const end = bytes.indexOf(LINE_FEED, start);
        const value = end === start ? null : bytes.subarray(start, end);
        rows.push([rooms[at]!, keys[at]!, value, versions[at]!, problems[at]!]);
        start = end + 1;
      }
      return rows;
    });
  }
  return pieces;
}

/**
 * The values of a step wait while the step before it is written. As strings they would outlive two minor garbage collections,
 * and then pile up until a major one. So they wait in two buffers that take turns, and only the last two steps are valid.
 */
export class CopyReader {
  readonly #buffers: Uint8Array[] = [new Uint8Array(0), new Uint8Array(0)];

  async read(cursors: Cursors, progress: Progress, options: WalkOptions): Promise<WalkStep> {
    const { answers, isRelayed } = await fetchStep<Answers>(
      cursors,
      progress,
      options.skipsLocked,
      copying(progress, options),
    );
    const [description, ofNew, newLines = '', ofKnown, knownLines = ''] = answers;
    const characters = newLines.length + knownLines.length;
    const buffer = this.#nextBuffer(3 * characters + 2);
    const rows: Piece[] = [];
    let end = 0;
    for (const [columns, lines] of [
      [ofNew, newLines],
      [ofKnown, knownLines],
    ] as const) {
      const start = end;
      end = utf8Write(lines, buffer, start);
      buffer[end++] = LINE_FEED;
      if (columns !== undefined) rows.push(...piecesOf(columns, buffer.subarray(start, end)));
    }
    return { ...description, rows, characters, isRelayed };
  }

  #nextBuffer(bytes: number): Uint8Array {
    const older = this.#buffers.shift()!;
    // The spare room is for later steps that are a little larger.
    const buffer = older.length >= bytes ? older : new Uint8Array(Math.ceil(1.25 * bytes));
    this.#buffers.push(buffer);
    return buffer;
  }
}
