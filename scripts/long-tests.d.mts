export const LONG_TESTS: readonly (readonly string[])[];
export function leftOutOfPart(part: string | undefined): readonly string[];
