import { readFileSync, readdirSync } from 'node:fs';
import { sep } from 'node:path';
import { expect, it } from 'vitest';

const SOURCES = new URL('../', import.meta.url);
const LISTENS = /\b(listenTcp|createWebSocketAcceptor|createHttpServer|createServer)\(/;

it('only the code for entrances opens ports and paths', () => {
  const listening = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
    .map((name) => name.replaceAll(sep, '/'))
    .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))
    .filter((name) => LISTENS.test(readFileSync(new URL(name, SOURCES), 'utf8')));
  expect(listening.toSorted()).toEqual([
    'entrances/attach.ts',
    'entrances/listen-http.ts',
    'entrances/listen-port.ts',
    'entrances/shared-port.ts',
    'entrances/web-sockets.ts',
    'http.ts',
  ]);
});
