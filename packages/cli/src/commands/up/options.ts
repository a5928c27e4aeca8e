/** Options of `odradek up`. */
export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'silent'] as const;

export interface UpOptions {
  /** The file that exports the app. */
  readonly app?: string | undefined;
  readonly dataDir?: string;
  readonly host?: string;
  readonly port?: number;
  /** False with --no-http. */
  readonly http: boolean;
  readonly httpPort?: number;
  readonly nodeId?: number;
  /** Starts a cluster of this many brokers. Each one runs in its own process. */
  readonly brokers?: number;
  /** With `brokers`: a broker that exits is started again. */
  readonly restart?: boolean;
  readonly memory?: boolean;
  readonly config?: readonly string[];
  readonly set?: readonly string[];
  readonly logLevel?: (typeof LOG_LEVELS)[number];
  readonly quiet?: boolean;
  readonly json?: boolean;
}

/** Converts options to arguments of `odradek up --json` for a process that starts one broker. */
export const upArguments = (options: UpOptions): readonly string[] => [
  'up',
  '--json',
  ...flag('--node-id', options.nodeId),
  ...(options.memory ? ['--memory'] : flag('--data-dir', options.dataDir)),
  ...flag('--app', options.app),
  ...flag('--host', options.host),
  ...flag('--port', options.port),
  ...flag('--http-port', options.httpPort),
  ...(options.config ?? []).flatMap((path) => flag('--config', path)),
  ...(options.set ?? []).flatMap((entry) => flag('--set', entry)),
  ...flag('--log-level', options.logLevel),
  ...(options.quiet ? ['--quiet'] : []),
];

const flag = (name: string, value: string | number | undefined): readonly string[] =>
  value === undefined ? [] : [`${name}=${value}`];
