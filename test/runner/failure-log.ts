// SPDX-License-Identifier: Apache-2.0
// A target runs Vitest several times, and CI may show only the end of its log: the failures are repeated there.
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const VARIABLE = 'HOMEOSTAT_TEST_FAILURES';

/** Collects the failures of the runs that inherit `env`. The returned function ends that, and returns them. */
export const collectFailures = (env = process.env): (() => string) => {
  const folder = mkdtempSync(join(tmpdir(), 'test-failures-'));
  const file = join(folder, 'failures.txt');
  writeFileSync(file, '');
  env[VARIABLE] = file;
  return () => {
    const text = readFileSync(file, 'utf8');
    delete env[VARIABLE];
    rmSync(folder, { recursive: true });
    return text;
  };
};

export const logFailures = (lines: readonly string[], env = process.env): void => {
  const file = env[VARIABLE];
  if (file !== undefined) appendFileSync(file, lines.map((line) => `${line}\n`).join(''));
};
