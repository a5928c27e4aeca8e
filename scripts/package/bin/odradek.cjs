#!/usr/bin/env node
// Starts the command of the installed package.
'use strict';
const { enableCompileCache } = require('node:module');

// Node 22 and later can store compiled code for later starts. With Node 20, the package does this for brokers.
enableCompileCache?.();
// An app imports the package itself, and must get the same classes as the broker.
const hasApp = process.argv.some((it) => it.startsWith('--app'));
if (enableCompileCache === undefined && process.argv[2] === 'up' && !hasApp)
  require('./code-cache.cjs').runCommand();
else require('../lib/node/command.cjs');
