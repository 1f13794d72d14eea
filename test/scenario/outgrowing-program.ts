// SPDX-License-Identifier: Apache-2.0
// Needs 160 MiB from NEEDS_AFTER_S seconds after its start, and takes DELAY_S seconds for each response.
import { createServer } from 'node:http';

const { NEEDS_AFTER_S, DELAY_S = 0 } = process.env;
let data = Buffer.alloc(0);

if (NEEDS_AFTER_S)
  setTimeout(() => {
    data = Buffer.alloc(160 * 2 ** 20, 1);
  }, 1_000 * Number(NEEDS_AFTER_S));

createServer((_, response) =>
  setTimeout(() => response.end(String(data.length)), 1_000 * Number(DELAY_S)),
).listen(8080);
process.on('SIGTERM', () => process.exit(0));
