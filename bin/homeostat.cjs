#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
// The command of the npm package, under each of its names. npm links it before the bundle is built.
'use strict';
// biome-ignore lint/correctness/noUnresolvedImports: `npm install` builds it.
void import('../dist/npm/homeostat.mjs');
