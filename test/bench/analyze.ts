// SPDX-License-Identifier: Apache-2.0
/**
 * `npm run bench:analyze -- FOLDER`: compares `analyze --history` with published verdicts. The folder has Porcupine's
 * test data in `porcupine/` with a `verdicts.csv` (file, linearizable), and that of Knossos in `knossos/good` and
 * `knossos/bad`. The search of Petri nets is compared too: `nets/` has PNML files of the Model Checking Contest and a
 * `verdicts.csv` (net, deadlock, states, edges).
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commands } from '../../src/cli/commands/index.ts';
import { runCommandLine } from '../../src/cli/program.ts';
import { searchDeadlock } from '../../src/offline/nets/reachability.ts';
import { readPnml } from '../rig/pnml.ts';

const [folder] = process.argv.slice(2);
if (folder === undefined) throw new Error('usage: npm run bench:analyze -- FOLDER');

const rowsOf = (path: string): string[][] =>
  readFileSync(join(folder, path), 'utf8')
    .trim()
    .split(/\r?\n/)
    .slice(1)
    .map((line) => line.split(','));

const report = (name: string, found: string, expected: string, startMs: number, more: string) => {
  if (found !== expected) process.exitCode = 1;
  const took = `${Math.round(performance.now() - startMs)} ms`;
  console.log([found === expected ? 'ok' : 'WRONG', name, found, took, more].join('\t'));
};

const histories = [
  ...rowsOf('porcupine/verdicts.csv').map(
    ([file, is]) => [`porcupine/${file}`, is === 'true'] as const,
  ),
  ...['good', 'bad'].flatMap((kind) =>
    readdirSync(join(folder, 'knossos', kind)).map(
      (file) => [`knossos/${kind}/${file}`, kind === 'good'] as const,
    ),
  ),
];
for (const [file, isLinearizable] of histories) {
  const startMs = performance.now();
  let output = '';
  await runCommandLine({
    commands,
    argv: ['analyze', '--history', join(folder, file), '-o', 'json'],
    program: 'homeostat',
    environment: {},
    columns: null,
    isColoured: false,
    now: Date.now,
    out: (text) => {
      output += text;
    },
    complain: console.error,
  });
  const { verdict, steps, counterexample: found } = JSON.parse(output);
  const size = found === null ? '' : `, ${found.operations.length} rows, minimal: ${found.minimal}`;
  report(
    file,
    verdict,
    isLinearizable ? 'Linearizable' : 'NotLinearizable',
    startMs,
    `${steps} steps${size}`,
  );
}

for (const [name, hasDeadlock, states, edges] of rowsOf('nets/verdicts.csv')) {
  const startMs = performance.now();
  const net = readPnml(readFileSync(join(folder, 'nets', `${name}.pnml`), 'utf8'));
  const isCounted = states !== '';
  const result = searchDeadlock(net, { maxMarkings: 50_000, isExhaustive: isCounted });
  const counts = `${result.markings} markings, ${result.edges} edges`;
  // A net that is too large to count cannot be shown to be free of deadlocks.
  const verdict = hasDeadlock === 'true' ? 'Deadlock' : isCounted ? 'NoDeadlock' : 'Inconclusive';
  const isRight = !isCounted || counts === `${states} markings, ${edges} edges`;
  report(`nets/${name}`, result.verdict, isRight ? verdict : 'other counts', startMs, counts);
}
