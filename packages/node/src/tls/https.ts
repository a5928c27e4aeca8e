/**
 * Lets Node's HTTPS be loaded on demand. The command cannot import it with `import()` itself, which fails in code that
 * comes from the checkout's code cache.
 */
export { createServer } from 'node:https';
