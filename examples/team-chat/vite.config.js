import { createRequire } from 'node:module';
import react from '@vitejs/plugin-react';
import { odradek } from 'odradek/vite';

const own = createRequire(import.meta.url).resolve('odradek/package.json');
// Without this list, the dev server hands out every file. The last two have Odradek's workers.
const allow = ['index.html', 'src', 'node_modules', `${own}/../dist`, `${own}/../packages`];
export default {
  plugins: [react(), odradek({ dataDir: process.env.DATA_DIR })],
  publicDir: '../common/public',
  build: { manifest: 'files.json' },
  server: { fs: { allow } },
};
