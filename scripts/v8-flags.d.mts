export const COLLECT_LATER: readonly string[];
