/**
 * An HTTP server that lets the test suite of kazoo, a Python client for ZooKeeper, start and stop the servers under
 * test. On the Python side, remote_cluster.py sends the commands as JSON.
 */
import { once } from 'node:events';
import { mkdtempSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { createAuthority } from '../../support/certificates.ts';
import { HOST, type Ensemble, type Member } from '../ensemble.ts';
import { startSide, type Side, type Wishes } from './sides.ts';

const LOG_LINES = 30;

type Command =
  | { readonly name: 'create'; readonly wishes: Wishes }
  | { readonly name: 'certificates' }
  | { readonly name: 'isRunning' | 'start' | 'stop' | 'log'; readonly id: number };

export interface Control extends AsyncDisposable {
  readonly port: number;
  /** The last log lines of each server that exited although no test had stopped it. */
  crashes(): readonly string[];
}

export const startControl = async (side: Side, folder: string): Promise<Control> => {
  const authority = await createAuthority();
  const server = await authority.issue('server', '/CN=localhost');
  const client = await authority.issue('client', '/CN=client');
  const tls = { keyStore: server.store, trustStore: authority.certificate };
  let ensemble: Ensemble | undefined;
  /** The members that must be running. */
  let expected = new Set<Member>();
  const crashes: string[] = [];

  const noteCrashes = (): readonly string[] => {
    for (const member of expected)
      if (!member.isRunning() && expected.delete(member)) crashes.push(lastLines(member));
    return crashes;
  };

  const create = async (wishes: Wishes): Promise<readonly Member[]> => {
    expected.clear();
    await ensemble?.[Symbol.asyncDispose]();
    ensemble = await startSide(side, mkdtempSync(join(folder, 'ensemble-')), wishes, tls);
    expected = new Set(ensemble.members);
    return ensemble.members;
  };

  const execute = async (command: Command): Promise<unknown> => {
    noteCrashes();
    if (command.name === 'create') return create(command.wishes);
    if (command.name === 'certificates')
      return {
        client_key: readFileSync(client.key, 'utf8'),
        client_cert: readFileSync(client.certificate, 'utf8'),
        ca_cert: readFileSync(authority.certificate, 'utf8'),
      };
    const member = ensemble!.members.find((it) => it.id === command.id)!;
    switch (command.name) {
      case 'isRunning':
        return member.isRunning();
      case 'log':
        return lastLines(member);
      case 'start':
        expected.add(member);
        return member.isRunning() ? undefined : member.start();
      case 'stop':
        expected.delete(member);
        return member.kill('SIGTERM');
    }
  };

  const http = createServer((request, response) => {
    json(request)
      .then((command) => execute(command as Command))
      .then(
        (result) => response.end(JSON.stringify(result ?? null)),
        (error: unknown) => response.writeHead(500).end(String(error)),
      );
  });
  await once(http.listen(0, HOST), 'listening');
  return {
    port: (http.address() as AddressInfo).port,
    crashes: noteCrashes,
    async [Symbol.asyncDispose]() {
      http.close().closeAllConnections();
      await ensemble?.[Symbol.asyncDispose]();
      await authority[Symbol.asyncDispose]();
    },
  };
};

const lastLines = (member: Member): string => member.log().split('\n').slice(-LOG_LINES).join('\n');
