import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { connect, createSecureServer } from 'node:http2';
import { request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { createAuthority } from '../../support/certificates.ts';
import { TUS, pathOf, startFileSite } from './file-site.ts';
import { MIB, noise } from './samples.ts';

type Send = (
  method: string,
  path: string,
  more?: object,
  body?: Buffer,
) => Promise<{ status: unknown; body: Buffer }>;

it('uploads and downloads over TLS, with HTTP/1.1 and HTTP/2', async () => {
  await using authority = await createAuthority();
  const pem = readFileSync((await authority.issue('site', '/CN=site')).store);
  const ca = readFileSync(authority.certificate);
  const site = await startFileSite();
  await using broker = site.broker;
  await using server = createSecureServer(
    { cert: pem, key: pem, allowHTTP1: true },
    (_, response) => response.end(),
  );
  broker.attach(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const origin = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const session = connect(origin, { ca });
  using _session = { [Symbol.dispose]: () => session.destroy() };
  const common = { ...TUS, cookie: 'user=ann' };

  const overHttp1: Send = async (method, path, more, body) => {
    const sent = request(origin + path, {
      method,
      ca,
      agent: false,
      headers: { ...common, ...more },
    });
    const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
    return { status: response.statusCode, body: await buffer(response) };
  };
  const overHttp2: Send = async (method, path, more, body) => {
    const stream = session.request({ ':method': method, ':path': path, ...common, ...more });
    const [headers] = await once(stream.end(body), 'response');
    return { status: headers[':status'], body: await buffer(stream) };
  };

  const bytes = noise(5 * MIB);
  for (const send of [overHttp1, overHttp2]) {
    const file = await site.refer(bytes);
    const upload = `/bus/files/${pathOf('uploads', file)}`;
    const content = `/bus/files/${pathOf('content', file)}`;
    const patch = async (start: number, end?: number) =>
      (await send('PATCH', upload, { 'upload-offset': start }, bytes.subarray(start, end))).status;
    expect([await patch(0, 100), await patch(7, 100), await patch(100)]).toEqual([204, 409, 204]);
    expect((await send('HEAD', content)).status).toBe(200);
    expect((await send('GET', content)).body.equals(bytes)).toBe(true);
    expect(await send('GET', content, { range: 'bytes=1-3' })).toEqual({
      status: 206,
      body: bytes.subarray(1, 4),
    });
  }
});
