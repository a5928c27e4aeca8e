/** Answers a query with relations for the app's server code. It reads in one turn of the store, so all rows are of one moment. */
import { describeExcess } from '@odradek/ports/errors';
import type { AnyTopic, User } from '../../app/rules.ts';
import { tableOf } from '../../app/tables.ts';
import { RoomError } from '../../client/errors.ts';
import { linkOfRow } from '../../queries/relations/link-of-row.ts';
import { factsOf, verdictOf } from '../../queries/relations/sieve.ts';
import { partOfLink, selectionOfLink } from '../../queries/relations/steps.ts';
import type { Branch, LinkChecks, LinkSummary, Root } from '../../queries/relations/steps.ts';
import type { Selection } from '../../queries/selection.ts';
import { joinName, splitName } from '../../queries/tables.ts';
import { readBy } from '../../queries/virtual-topic.ts';
import type { Position } from '../../records/room-record.ts';
import type { RoomStore } from '../../store/state/room-store.ts';
import { isNewer } from '../admission/gate.ts';
import type { View } from '../admission/views.ts';
import { LinkWarnings } from '../link-warnings.ts';
import { IndexCursor, type PlacedRow } from '../log/index-cursor.ts';
import type { LogRecord } from '../log/log-record.ts';
import { ROUND_SILENCE_MS_MAX } from '../log/open-rounds.ts';
import { ROWS_PER_STEP, whenIndexed } from '../log/select-rows.ts';
import type { Services } from '../services.ts';
import { warnOfAbsentTypes } from './held-types.ts';
import { positionOf } from './queries/made-records.ts';
import { checkRight, viewFor, waitForRound } from './select-once.ts';

/** The server does nothing else while it reads so many rows. */
const SCANNED_ROWS_MAX = 50_000;

export interface RelatedRequest {
  readonly room: string;
  readonly table: AnyTopic;
  readonly selection: Root;
  readonly branches: readonly Branch[];
  readonly user: User | undefined;
  readonly bytesMax: number;
  /** As in `SelectRequest`. */
  readonly onNewerRow?: (() => void) | undefined;
}

export interface Group<Row = LogRecord> {
  readonly rows: readonly Row[];
  /** Of the query's own rows, it has an empty link. */
  readonly summary: LinkSummary;
}

export interface RelatedRows<Row = LogRecord> {
  readonly own: Group<Row>;
  /** For each relation, the groups of its links. */
  readonly related: readonly (readonly Group<Row>[])[];
}

interface Answer extends RelatedRows {
  readonly position: Position;
  /** As in `Selected`. */
  readonly lacksNewerRows: boolean;
}

/** The answer has all that was acknowledged before the call. */
export async function selectRelated(services: Services, request: RelatedRequest): Promise<Answer> {
  const { room, table, selection, branches, user } = request;
  const { partition } = services.logs.of(splitName(table.name)[0], room);
  const untilMs = services.clock.monotonicMs() + ROUND_SILENCE_MS_MAX;
  const selections = [...readBy([selection]), ...branches.map(({ step }) => step)];
  if (user) await checkRight(services, user, room);
  const account = user && services.accounts.enter(user.id);
  const links = new LinkWarnings(services.warnings, partition, room);
  const readOnce = (store: RoomStore): Answer => {
    const read = new RelatedRead(services, request, store, links);
    try {
      return {
        ...read.all(),
        position: positionOf(partition),
        lacksNewerRows: read.lacksNewerRows,
      };
    } finally {
      account?.allowance.take('scannedRowsPerSecond', read.cost);
    }
  };
  try {
    const answer = await partition.whenSynced(async () => {
      const owedMs = account?.allowance.waitMs('scannedRowsPerSecond');
      if (owedMs) await partition.changes.pause(Math.ceil(owedMs));
      for (let waits = true; ;) {
        const { restarts } = partition;
        for (const it of selections) await whenIndexed(partition, room, it);
        const isInRound = (): boolean => waits && partition.router.rounds.isOpen(room);
        const found = await partition.ask((store) =>
          partition.restarts !== restarts || isInRound()
            ? undefined
            : store.step(() => readOnce(store)),
        );
        if (found) return found;
        if (isInRound()) waits = await waitForRound(services, request, untilMs);
      }
    });
    // Once more, so that nothing is included that was written after the user has lost the right.
    if (user) await checkRight(services, user, room);
    warnOfAbsentTypes(services, partition, room, table, selection);
    for (const step of selections.slice(1)) links.checkChildren(step);
    return answer;
  } finally {
    if (account) services.accounts.leave(account);
  }
}

interface Source {
  readonly table: AnyTopic;
  readonly view: View | undefined;
}

class RelatedRead {
  cost = 0;
  /** Is set back after a row that cannot change the result. */
  lacksNewerRows = false;
  #bytes = 0;
  readonly #services: Services;
  readonly #request: RelatedRequest;
  readonly #store: RoomStore;
  readonly #checks: LinkChecks;

  constructor(services: Services, request: RelatedRequest, store: RoomStore, checks: LinkChecks) {
    this.#checks = checks;
    this.#services = services;
    this.#request = request;
    this.#store = store;
  }

  readonly #onNewerRow = (): void => {
    this.lacksNewerRows = true;
    this.#request.onNewerRow?.();
  };

  all(): RelatedRows {
    const { selection, branches } = this.#request;
    const first = this.#sourceOf(selection);
    const sources = branches.map(({ step }) => this.#sourceOf(step));
    const own = this.#read(first, selection, '', '', this.#sieveOf(first, selection));
    const related: Group[][] = [];
    for (const [at, { step, above }] of branches.entries()) {
      const { table } = sources[above] ?? first;
      const rows = (related[above] ?? [own]).flatMap((it) => it.rows);
      const links = new Set(rows.flatMap((row) => linkOfRow(table, row, step, this.#checks) ?? []));
      const groupOf = (link: string): Group =>
        this.#read(sources[at]!, selectionOfLink(step, link), link, partOfLink(step, link));
      related.push([...links].sort().map(groupOf));
    }
    return { own, related };
  }

  #sourceOf({ table: name }: Selection): Source {
    const [topic] = splitName(this.#request.table.name);
    const table = tableOf(this.#services.app, topic, name);
    if (table === undefined) throw new RangeError(`the app has no table ${joinName(topic, name)}`);
    return {
      table,
      view: viewFor(this.#services, { ...this.#request, table, onNewerRow: this.#onNewerRow }),
    };
  }

  /** The result tells whether a candidate passes. */
  #sieveOf({ table }: Source, { sieve }: Root): ((row: LogRecord) => boolean) | undefined {
    if (sieve === undefined) return undefined;
    const sources = sieve.steps.map((step) => this.#sourceOf(step));
    const known = sieve.steps.map(() => new Map<string, boolean>());
    const exists = (at: number, link: string): boolean => {
      const found =
        known[at]!.get(link) ?? this.#hasRow(sources[at]!, selectionOfLink(sieve.steps[at]!, link));
      known[at]!.set(link, found);
      return found;
    };
    return (row) => {
      if (isNewer(table, row)) this.#onNewerRow();
      return verdictOf(sieve.rule, factsOf(table, sieve, row, this.#checks), exists)!;
    };
  }

  #hasRow({ table, view }: Source, selection: Selection): boolean {
    const cursor = new IndexCursor(this.#request.room, selection, table, this.#onNewerRow);
    const { lacksNewerRows } = this;
    for (const start = this.cost; !cursor.isAll; this.#checkLimits()) {
      const wanted = Math.min(ROWS_PER_STEP, 1 + this.cost - start);
      const { rows, cost } = cursor.read(this.#store, wanted, view && { table, view });
      const [first] = rows;
      this.cost += cost;
      if (first === undefined) continue;
      this.lacksNewerRows = lacksNewerRows;
      return true;
    }
    return false;
  }

  #read(
    { table, view }: Source,
    selection: Selection,
    link: string,
    part: string,
    passes?: (row: LogRecord) => boolean,
  ): Group {
    const { limit } = selection;
    const cursor = new IndexCursor(this.#request.room, selection, table, this.#onNewerRow);
    const viewer = view && { table, view };
    const found: PlacedRow[] = [];
    let count = 0;
    let lackedAtLimit: boolean | undefined;
    // The steps grow while a view or a filter refuses what they find.
    for (const start = this.cost; !cursor.isAll && found.length <= limit; this.#checkLimits())
      if (limit === 0) {
        const step = cursor.count(this.#store, ROWS_PER_STEP, viewer);
        count += step.count;
        this.cost += step.cost;
      } else {
        const wanted = limit + 1 - found.length + this.cost - start;
        const step = cursor.read(this.#store, Math.min(ROWS_PER_STEP, wanted), viewer);
        this.cost += step.cost;
        for (const placed of step.rows) {
          if (passes && !passes(placed.row)) continue;
          if (found.push(placed) > limit) break;
          this.#bytes += placed.row.sizeBytes;
          if (found.length === limit) lackedAtLimit = this.lacksNewerRows;
        }
      }
    this.lacksNewerRows = lackedAtLimit ?? this.lacksNewerRows;
    const hasMore = found.splice(limit).length > 0;
    const end =
      limit === 0 ? count : hasMore ? found.at(-1)!.indexKey.slice(part.length) : undefined;
    return { rows: found.map(({ row }) => row), summary: end === undefined ? [link] : [link, end] };
  }

  #checkLimits(): void {
    const { room, table, bytesMax } = this.#request;
    const check = (reached: number, name: string, limit: number, unit: string): void => {
      if (reached <= limit) return;
      const subject = `what a query of ${table.name} with relations has read so far`;
      const reason = describeExcess(subject, Math.ceil(reached), name, limit, unit);
      throw new RoomError({ errorName: 'TooLarge', reason }, room);
    };
    check(this.cost, 'scannedRowsPerRead', SCANNED_ROWS_MAX, 'rows');
    check(this.#bytes, 'the fixed limit', bytesMax, 'bytes');
  }
}
