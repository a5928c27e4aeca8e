/** A log of a client of rooms. It wraps the client's parts from outside, so the client has no code for it. */
import { checkOptions, type OptionTable } from '@odradek/ports/options';
import type { DebugLog } from '../client/api.ts';
import type { RoomFront } from '../client/front/front.ts';
import type { ToFront, ToSession } from '../client/link.ts';
import type { Observer } from '../client/observer.ts';
import { loggedSession, type Log } from './session-log.ts';
import { Text } from './text.ts';

/** The options of `debugLog`. */
export interface DebugOptions {
  /** Gets each line. By default the lines are written to the console. */
  readonly write?: (line: string) => void;
  /**
   * False leaves out the frames, and with them the content of records.
   *
   * @defaultValue true
   */
  readonly frames?: boolean;
}

const DEBUG_OPTIONS: OptionTable<DebugOptions> = { write: 'function', frames: 'truthy' };

declare const console: { log(format: string, line: string): void };

/** Of the writes that change together, only so many get a line. */
const WRITES_MAX = 20;

/** Returns the option `debug` of `openRooms`, `openBus` and `connect`. The log has the beginnings of records, but no tokens. */
export function debugLog(options: DebugOptions = {}): DebugLog {
  checkOptions('debugLog', options, DEBUG_OPTIONS);
  const {
    // oxlint-disable-next-line no-console -- the developer has asked for it
    write = (line) => console.log('odradek: %s', line),
    frames = true,
  } = options;
  const text = new Text();
  const print = (line: string): void => {
    try {
      write(line);
    } catch {
      // A log must not change what the client does, and has no other place to say so.
    }
  };
  const log: Log = {
    decision: (words, fields) => print(text.line(words, fields)),
    frame(words, fields) {
      // Also without frames, because `text` learns the tokens from them.
      const line = text.line(words, fields());
      if (frames) print(line);
    },
  };
  const observer: Observer = { isDebugLog: true, observe: (front) => observe(front, log) };
  return observer;
}

function observe(front: RoomFront, log: Log): ReturnType<Observer['observe']> {
  const attach = front.attach.bind(front);
  let hasNewSession = false;
  front.attach = (send) => {
    const isLeading = hasNewSession;
    hasNewSession = false;
    log.decision(isLeading ? 'this tab leads: it has the connection' : 'another tab leads');
    // The leading tab has the same in the frames of its connection.
    const show = (arrow: string, { type, ...fields }: ToFront | ToSession): void =>
      isLeading ? undefined : log.frame(`${arrow} ${type}`, () => fields);
    const end = attach((messages) => {
      for (const message of messages) show('=>', message);
      send(messages);
    });
    return {
      receive(messages) {
        for (const message of messages) {
          show('<=', message);
          explain(message, front, log);
          end.receive([message]);
        }
      },
      detach() {
        log.decision(
          isLeading ? 'this tab leads no more' : 'the link to the leading tab has ended',
        );
        end.detach();
      },
    };
  };
  return (options) => {
    hasNewSession = true;
    return loggedSession(options, log);
  };
}

function explain(message: ToFront, front: RoomFront, log: Log): void {
  if (message.type === 'status') {
    const { connection, user, ...others } = message.status;
    log.decision(`the client is ${connection}`, { user: user?.id, ...others });
  } else if (message.type === 'delays')
    for (const { room, ...why } of message.delays.slice(0, WRITES_MAX))
      log.decision(`the writes of ${room} wait`, why);
  else if (message.type === 'error') log.decision(`an error in ${message.room}`, message.failure);
  else if (message.type === 'writes') {
    const { connection, lastError } = front.getSnapshot();
    for (const { sequence, topic, room, outcome } of message.set.slice(0, WRITES_MAX)) {
      const name = `write ${sequence} to ${topic} in ${room}`;
      if (outcome)
        log.decision(`${name} is ${outcome.state}`, {
          ...outcome,
          state: undefined,
          value: undefined,
        });
      else if (connection === 'online') log.decision(`${name} waits for the server's answer`);
      else log.decision(`${name} waits for a connection`, { lastError });
    }
    if (message.set.length > WRITES_MAX)
      log.decision(`and ${message.set.length - WRITES_MAX} more writes`);
  }
}
