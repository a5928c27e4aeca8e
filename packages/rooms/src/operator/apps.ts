/** Finds the apps of a cluster by the names of their control topics. */
import type { Cluster } from '@odradek/client';

const CONTROL_TOPIC = /^odradek\.rooms\.([a-z0-9-]+)\.control$/;

/** Carries rechecks, presence and signals between servers, and the questions of operators. */
export const controlTopicOf = (appName: string): string => `odradek.rooms.${appName}.control`;

export const appsAmong = (topics: readonly { readonly name: string | null }[]): string[] =>
  topics.flatMap(({ name }) => CONTROL_TOPIC.exec(name ?? '')?.[1] ?? []).sort();

/** The apps whose control topic the user may describe. */
export const listApps = async (cluster: Cluster): Promise<string[]> =>
  appsAmong((await cluster.metadata({ topics: null })).topics);
