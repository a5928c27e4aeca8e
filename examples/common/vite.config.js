import { createRequire } from 'node:module';
import react from '@vitejs/plugin-react';
import { odradek } from 'odradek/vite';

const own = createRequire(import.meta.url).resolve('odradek/package.json');
// Without this list, the dev server hands out the whole folder to anybody.
// Odradek's workers are in its `dist`, or in `packages` if it is a checkout.
const allow = ['index.html', 'src', 'node_modules', `${own}/../dist`, `${own}/../packages`];

export default {
  plugins: [react(), odradek({ dataDir: process.env.DATA_DIR })],
  server: { fs: { allow } },
};
