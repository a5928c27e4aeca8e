import { createRequire } from 'node:module';
import react from '@vitejs/plugin-react';
import { odradek } from 'odradek/vite';
import { defineConfig } from 'vite';

const own = createRequire(import.meta.url).resolve('odradek/package.json');
// Without this list, the dev server hands out every file. The last two are Odradek's own.
const allow = [
  'index.html',
  'src',
  'shared',
  'node_modules',
  `${own}/../dist`,
  `${own}/../packages`,
];

export default defineConfig({
  plugins: [react(), odradek({ dataDir: process.env.DATA_DIR })],
  publicDir: '../common/public',
  // The service worker reads the manifest.
  build: { manifest: 'files.json' },
  server: { fs: { allow } },
});
