/** What the search sees of a machine. The default is this machine. */
export interface Machine {
  readonly platform: NodeJS.Platform;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly home: string;
  readonly isFile: (path: string) => boolean;
  readonly list: (folder: string) => readonly string[];
}

/** Searches the folders of PATH, as a shell does. */
export function findProgram(name: string, machine?: Machine): string | undefined;
/** Chromium, Chrome or Edge, or the program that TEST_CHROMIUM names. */
export function findWholeChromium(machine?: Machine): string | undefined;
/** Prefers the headless shell. It keeps no profile, and needs half the processor time to open a page. */
export function findChromium(machine?: Machine): string | undefined;
/** Firefox, or the program that TEST_FIREFOX names. */
export function findFirefox(machine?: Machine): string | undefined;
export function findWebKit(machine?: Machine): string | undefined;
export function findInitdb(machine?: Machine): string | undefined;
export function findNginx(): string | undefined;
export function findSeaweedFs(machine?: Machine): string | undefined;
