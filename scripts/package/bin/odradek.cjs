#!/usr/bin/env node
// Starts the command of the installed package.
'use strict';

// Node stores the compiled code for later starts. Other runtimes may lack the function.
require('node:module').enableCompileCache?.();
require('../lib/node/command.cjs');
