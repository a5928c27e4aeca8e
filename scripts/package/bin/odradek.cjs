#!/usr/bin/env node
// Starts the command of the installed package.
'use strict';
const { enableCompileCache } = require('node:module');

// Node 22 and later can store compiled code for later starts. With Node 20, the package does this for brokers.
enableCompileCache?.();
if (enableCompileCache === undefined && process.argv[2] === 'up')
  require('./code-cache.cjs').runCommand();
else require('../lib/node/command.cjs');
