// Finds and ends the processes of one turn. A detached process leaves the turn's process group and may outlive its
// parent, so each turn also has an environment variable of its own, which its processes inherit.
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';

/** Each signal is followed by a wait of this many rounds, which ends as soon as no process is left. */
const ROUNDS_MAX = 100;
const ROUND_MS = 50;

export class TurnProcesses {
  /** A broker takes each variable that begins with ODRADEK_ for a configuration key, and refuses an unknown one. */
  #mark = `CAMPAIGN_TURN_${randomUUID().replaceAll('-', '')}`;
  /** The start time of each process that is known to belong to the turn, by its id. The system reuses ids. */
  #known = new Map();
  #since = 0;

  /** The first process must get these environment variables. */
  get variables() {
    return { [this.#mark]: '1' };
  }

  /** Takes the id of the first process, which leads a process group. */
  begin(pid) {
    this.#since = system.processOf(pid)?.started ?? 0;
    this.#known.set(pid, this.#since);
  }

  /** Also remembers them, because nothing else identifies an orphan that has an environment of its own. */
  find() {
    const all = system.processes().filter(({ started }) => started >= this.#since);
    const taken = new Map(all.map(({ pid, started }) => [pid, started]));
    for (const [pid, started] of this.#known)
      if (taken.has(pid) && taken.get(pid) !== started) this.#known.delete(pid);
    for (const { pid, started } of all)
      if (!this.#known.has(pid) && system.environmentOf(pid).includes(this.#mark))
        this.#known.set(pid, started);
    for (let size = -1; size < this.#known.size;) {
      size = this.#known.size;
      for (const { pid, parent, group, started } of all)
        if (this.#known.has(parent) || this.#known.has(group)) this.#known.set(pid, started);
    }
    // The id of a process that has ended stays reserved only as long as its group has members.
    const groups = new Set(all.map(({ group }) => group));
    for (const pid of this.#known.keys())
      if (!taken.has(pid) && !groups.has(pid)) this.#known.delete(pid);
    return all
      .filter(({ pid, isZombie }) => this.#known.has(pid) && !isZombie)
      .map(({ pid }) => pid);
  }

  /** Blocks, so that no turn starts while a campaign is interrupted. Returns the ids of the processes that survive. */
  end() {
    for (const signal of ['SIGTERM', 'SIGKILL']) {
      const signalled = new Set();
      for (let round = 0; round < ROUNDS_MAX; round++) {
        const left = this.find();
        if (left.length === 0) return [];
        for (const pid of left.filter((it) => !signalled.has(it))) {
          signalled.add(pid);
          unlessGone(() => process.kill(pid, signal));
        }
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ROUND_MS);
      }
    }
    return this.find();
  }
}

/** A process can end at any moment, or belong to another user. */
function unlessGone(action) {
  try {
    return action();
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES', 'EPERM'].includes(error.code)) return undefined;
    throw error;
  }
}

const linux = {
  processes: () =>
    readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name))
      .flatMap((name) => linux.processOf(Number(name)) ?? []),
  processOf(pid) {
    const stat = unlessGone(() => readFileSync(`/proc/${pid}/stat`, 'latin1'));
    if (!stat) return undefined;
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const [state, parent, group] = fields;
    return {
      pid,
      parent: Number(parent),
      group: Number(group),
      started: Number(fields[19]),
      isZombie: state === 'Z',
    };
  },
  environmentOf: (pid) => unlessGone(() => readFileSync(`/proc/${pid}/environ`, 'latin1')) ?? '',
};

function ps(...args) {
  const env = { ...process.env, LC_ALL: 'C' };
  const { stdout, error } = spawnSync('ps', args, { encoding: 'utf8', env });
  if (error !== undefined) throw error;
  return stdout;
}

const bsd = {
  processes: () =>
    ps('-A', '-o', 'pid=,ppid=,pgid=,state=,lstart=')
      .trim()
      .split('\n')
      .map((line) => {
        const [pid, parent, group, state, ...time] = line.trim().split(/\s+/);
        return {
          pid: Number(pid),
          parent: Number(parent),
          group: Number(group),
          started: Date.parse(time.join(' ')),
          isZombie: state.startsWith('Z'),
        };
      }),
  processOf: (pid) => bsd.processes().find((it) => it.pid === pid),
  environmentOf: (pid) => ps('-Eww', '-o', 'command=', '-p', String(pid)),
};

const system = process.platform === 'linux' ? linux : bsd;
