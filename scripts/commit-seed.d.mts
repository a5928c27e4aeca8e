export function commitSeed(): number;
