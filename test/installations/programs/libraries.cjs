// Uses the libraries that the package takes from node_modules: a login with a token (jose) over a WebSocket (ws).
const { generateKeyPairSync, sign } = require('node:crypto');
const { mkdtempSync, rmSync, writeFileSync } = require('node:fs');
const { tmpdir } = require('node:os');
const { join } = require('node:path');
const { pathToFileURL } = require('node:url');
const { connect, createWebSocketClientHost } = require('odradek');
const { startBroker } = require('odradek/broker');

const encoded = (value) => Buffer.from(JSON.stringify(value)).toString('base64url');

/** Resolves with "hello". */
exports.logInWithToken = async () => {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const claims = { sub: 'ann', aud: 'test', exp: Math.round(Date.now() / 1000) + 3600 };
  const signed = `${encoded({ alg: 'RS256' })}.${encoded(claims)}`;
  const token = `${signed}.${sign('sha256', Buffer.from(signed), privateKey).toString('base64url')}`;
  const folder = mkdtempSync(join(tmpdir(), 'odradek-keys-'));
  const keys = join(folder, 'jwks.json');
  writeFileSync(keys, JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }));
  const broker = await startBroker({
    httpPort: 0,
    config: {
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL_WS://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(keys).href,
      'sasl.oauthbearer.expected.audience': 'test',
    },
  });
  try {
    const bus = await connect({
      host: await createWebSocketClientHost(),
      brokers: new URL(broker.url).host,
      sasl: { mechanism: 'oauthbearer', token: async () => token },
      producer: { mayCreateTopics: true },
    });
    await bus.send('words', { value: 'hello' });
    let word;
    for await ({ value: word } of bus.consume('words', { from: 'earliest' })) break;
    await bus.close();
    return word;
  } finally {
    await broker.stop();
    rmSync(folder, { recursive: true });
  }
};
