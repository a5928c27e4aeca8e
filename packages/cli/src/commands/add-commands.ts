/**
 * Each file that defines CLI commands exports a function that registers them with Commander. `AddCommands` is the type
 * of that function.
 */
import type { Command } from 'commander';
import type { World } from '../host/world.ts';

/** Runs the work of a command and keeps its exit code. */
export type Action = (work: () => Promise<number>) => Promise<void>;

export type AddCommands = (program: Command, world: World, action: Action) => void;
