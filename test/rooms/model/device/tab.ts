/** A tab with its open stores. It hands each of their renders to the judge. */
import { count, keepOffline, preloadedQuery, query } from '@odradek/rooms';
import type { Preloaded, Query, Room, RoomMessage } from '@odradek/rooms';
import type { RoomFront } from '@odradek/rooms/client';
import type { RoomsWorld } from '@odradek/simulator/testing/rooms';
import { previousOf } from '../questions.ts';
import { ROOM, type Jobs, type Layout } from './app.ts';
import {
  KEYS,
  matches,
  type Change,
  type Filter,
  type History,
  type Job,
  type Question,
  type Row,
} from './history.ts';
import { Floors, Knowledge, judgeCount, judgeList, judgeWhole, type ListRender } from './judge.ts';
import type { Device } from './device.ts';

const LINGER_MS = 1000;

/** What a store shows at one time. */
export interface Shown {
  readonly isReady: boolean;
  readonly isComplete: boolean;
  readonly rows?: readonly Row[];
  readonly hasMore?: boolean;
  readonly completeAtMs?: number | undefined;
  readonly count?: number;
}

/** The rows in front of a query's start. They are judged as a list of their own. */
interface Previous {
  readonly limit: number;
  load(count: number): void;
  /** The rows of both sides. */
  whole(): { rows: Row[]; hasMore: boolean; hasPrevious: boolean | undefined };
}

export interface Open {
  readonly kind: 'query' | 'rows' | 'count' | 'kept';
  readonly question: Question;
  limit: number;
  readonly loadMore?: (count: number) => void;
  /** Set for a query with a start. `shown` has only the rows from the start on. */
  readonly previous?: Previous;
  shown(): Shown;
  close(): void;
}

/** An answer that the server has preloaded at some time. */
export interface Beginning {
  readonly question: Question;
  readonly preloaded: Preloaded;
}

/** What a tab needs of site.ts, which describes these fields. */
interface Site {
  readonly world: RoomsWorld;
  readonly device: Device;
  readonly jobs: Jobs;
  readonly layout: Layout;
  readonly history: History;
  readonly saved: Knowledge;
  readonly changes: readonly Change[];
  readonly hasView: boolean;
  readonly mayEvict: boolean;
  readonly wasRestored: boolean;
  readonly isAtRest: boolean;
  rendered(store: string, shown: object, judge: () => string | undefined): void;
}

type ListStore = Pick<Query<Job>, 'isPending'> & { subscribe(listener: () => void): () => void };

const rowsOf = (messages: Iterable<RoomMessage<Job>>): Row[] =>
  Array.from(messages, ({ key, value }) => [key!, value]);

export class Tab {
  readonly front: RoomFront;
  readonly room: Room;
  readonly stores: Open[] = [];
  /** Plain `rows` render by themselves. So they can be a moment ahead of the queries, or behind, which is no step back for either. */
  known: Record<'queries' | 'rows', Knowledge>;
  readonly #site: Site;
  readonly #name: string;
  readonly #seen = new Floors();
  readonly #preloaded = new Set<number>();
  /** A list that is opened again must not go back behind its earlier renders. */
  readonly #floorsByList = new Map<string, Floors>();
  /** A store that is opened again within a second goes on with its larger window. */
  readonly #closed = new Map<
    Query<Job>['loadMore'],
    { readonly limit: number; readonly atMs: number }
  >();

  constructor(site: Site, name: string) {
    this.#site = site;
    this.#name = name;
    this.front = site.device.front();
    this.front.onRefused(() => {});
    this.room = this.front.room(ROOM);
    this.known = this.savedKnowledge();
  }

  savedKnowledge(): Tab['known'] {
    const { saved, layout } = this.#site;
    const queries = new Knowledge().learn(saved);
    return { queries, rows: layout === 'topic' ? new Knowledge().learn(saved) : queries };
  }

  /** As React does, it renders before it subscribes. */
  openQuery(question: Question, preloaded?: Preloaded): Open | undefined {
    const { jobs, world } = this.#site;
    const ordinary = query(this.room, jobs, question as never);
    const store = preloaded
      ? preloadedQuery(this.room, jobs, preloaded, question as never)
      : ordinary;
    if (this.stores.some((it) => it.loadMore === ordinary.loadMore)) return undefined;
    const closed = this.#closed.get(ordinary.loadMore);
    const isLingering = closed && world.scheduler.nowMs < closed.atMs + LINGER_MS;
    const limit = isLingering ? closed.limit : question.limit!;
    const first = store.getSnapshot();
    const isPreloaded = (): boolean =>
      store.getSnapshot() !== ordinary.getSnapshot() && store.getSnapshot() === first;
    const isPrevious = ([key, job]: Row): boolean =>
      !!question.start && matches(previousOf(question), key, job);
    const shown = (): Shown => {
      const snapshot = store.getSnapshot();
      const rows = rowsOf(snapshot.rows);
      const at = rows.findIndex((it) => !isPrevious(it));
      return { ...snapshot, rows: at < 0 ? [] : rows.slice(at) };
    };
    const open = { kind: 'query', question, limit, loadMore: store.loadMore, shown } as const;
    const opened = this.#watchList(open, store, 'queries', isPreloaded);
    const { close } = opened;
    const back = question.start && this.#watchPrevious(question, store, shown);
    return Object.assign(opened, {
      ...(back && { previous: back.previous }),
      close: () => {
        back?.end();
        this.#closed.set(ordinary.loadMore, { limit: opened.limit, atMs: world.scheduler.nowMs });
        close();
      },
    });
  }

  openRows(): Open | undefined {
    if (this.stores.some(({ kind }) => kind === 'rows')) return undefined;
    const store = this.room.rows(this.#site.jobs);
    const shown = (): Shown => {
      const { rows, isReady, completeAtMs } = store.getSnapshot();
      const sorted = rowsOf(rows.values()).sort(([one], [other]) => (one < other ? -1 : 1));
      // It has no `isComplete`. Once it is loaded, it can only lack a row that has changed since.
      const isComplete = isReady && completeAtMs !== undefined && this.#site.isAtRest;
      return { isReady, isComplete, completeAtMs, rows: sorted };
    };
    return this.#watchList({ kind: 'rows', question: {}, limit: Infinity, shown }, store, 'rows');
  }

  openCount(question: Filter): Open {
    const site = this.#site;
    const store = count(this.room, site.jobs, question as never);
    let floor = 0;
    const render = (): void => {
      const { count: number, isComplete, completeAtMs } = store.getSnapshot();
      const { known } = this;
      const isAnswered = completeAtMs !== undefined;
      const seen = { count: number, isAnswered, changes: [...site.changes] };
      site.rendered(`${this.#name} count ${JSON.stringify(question)}`, store.getSnapshot(), () => {
        if (!isComplete) return undefined;
        // An evicted answer takes its rows along, and a count has no keys to which the tab's floors could apply.
        const floors = site.mayEvict ? new Floors() : known.queries.proven;
        const hadPreloaded = this.#preloaded.size > 0;
        const moment = judgeCount(site.history, floors, question, floor, { ...seen, hadPreloaded });
        floor = moment ?? floor;
        return moment === undefined ? `no moment from ${floor} on has this count` : undefined;
      });
    };
    render();
    const open = { kind: 'count', question, limit: 0, shown: store.getSnapshot } as const;
    return this.#add(open, store.subscribe(render));
  }

  keepOffline(): Open {
    const store = keepOffline(this.room, this.#site.jobs);
    const shown = (): Shown => ({ isReady: store.getSnapshot().isReady, isComplete: true });
    const end = store.subscribe(() => {});
    return this.#add({ kind: 'kept', question: {}, limit: 0, shown }, end);
  }

  #watchPrevious(
    question: Question,
    store: Query<Job>,
    ahead: () => Shown,
  ): { previous: Previous; end: () => void } {
    const shown = (): Shown => {
      const { rows, isReady, isComplete } = store.getSnapshot();
      const behind = rowsOf(rows).slice(0, rows.length - ahead().rows!.length);
      return { isReady, isComplete: isComplete && open.limit > 0, rows: behind.reverse() };
    };
    const open = { kind: 'query' as const, question: previousOf(question), limit: 0, shown };
    const previous: Previous = {
      get limit() {
        return open.limit;
      },
      load(more) {
        open.limit += more;
        store.loadPrevious(more);
      },
      whole() {
        const { rows, hasMore, hasPrevious } = store.getSnapshot();
        return { rows: rowsOf(rows), hasMore, hasPrevious };
      },
    };
    return { previous, end: this.#judgeRenders(open, store, 'queries') };
  }

  #watchList(
    partial: Omit<Open, 'close'>,
    store: ListStore,
    group: keyof Tab['known'],
    isPreloaded?: () => boolean,
  ): Open {
    return this.#add(partial, this.#judgeRenders(partial, store, group, isPreloaded));
  }

  /** The result ends the subscription. */
  #judgeRenders(
    partial: Omit<Open, 'close'>,
    store: ListStore,
    group: keyof Tab['known'],
    isPreloaded = (): boolean => false,
  ): () => void {
    const site = this.#site;
    const { question, kind } = partial;
    const viewer = {
      question,
      floors: this.#floorsOf(kind + JSON.stringify(question)),
      predicted: new Map<string, number>(),
      shown: [],
      preloaded: this.#preloaded,
      isStored: !site.mayEvict,
      inTab: this.#seen,
    };
    const render = (): void => {
      const { rows, isComplete, completeAtMs } = partial.shown();
      const isWhole = kind === 'rows' && completeAtMs !== undefined;
      const isFirst = isPreloaded();
      const pending = new Set(isFirst ? [] : KEYS.filter((key) => store.isPending(key)));
      const limit = isFirst ? question.limit! : partial.limit;
      // Rows that a view may hide by now, or that a restore may have undone, must go before the server has sent the right ones.
      const mayShrink = site.hasView || site.wasRestored;
      const seen: ListRender = {
        rows: rows!,
        pending,
        isComplete,
        limit,
        isPreloaded: isFirst,
        mayShrink,
        mayBeResent: site.wasRestored,
      };
      // Preloaded rows are shown before the storage is read.
      const known = isFirst ? new Knowledge() : this.known[group];
      const name = `${this.#name} ${isFirst ? 'preloaded ' : ''}${kind} ${JSON.stringify(question)}`;
      const versions = rows!.map(([key, { version }]) => `${key}:${version}`).join();
      const line = { versions, isComplete, isWhole, limit, pending: [...pending].join() };
      site.rendered(name, line, () => {
        const problem = isWhole ? judgeWhole(site.history, seen) : undefined;
        return problem ?? judgeList(site.history, known, viewer, seen);
      });
    };
    render();
    return store.subscribe(render);
  }

  #floorsOf(list: string): Floors {
    if (!this.#floorsByList.has(list)) this.#floorsByList.set(list, new Floors());
    return this.#floorsByList.get(list)!;
  }

  #add(partial: Omit<Open, 'close'>, end: () => void): Open {
    const open: Open = Object.assign(partial, {
      close: () => {
        this.stores.splice(this.stores.indexOf(open), 1);
        end();
      },
    });
    this.stores.push(open);
    return open;
  }
}
