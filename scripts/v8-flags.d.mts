export const OPTIMIZE_LATER: readonly string[];
export const COLLECT_LATER: readonly string[];
