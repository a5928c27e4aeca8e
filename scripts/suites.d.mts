interface Files {
  readonly include: string[];
  readonly exclude: string[];
}

export const WITH_LONE_TESTS: readonly string[];

/** Narrows the files of a project of Vitest to those of a suite. Without a suite, all of them stay. */
export function filesInSuite(suite: string | undefined, project: string, all: Files): Files;
