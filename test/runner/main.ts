// SPDX-License-Identifier: Apache-2.0
// What the test targets of the Makefile run: `main.ts test | test-fast | test-loop | test-live | test-long PART... | quick [FOLDER]`.
import { spawnSync } from 'node:child_process';
import { filesOf, PARTS } from '../long-parts.ts';
import { inMinutes } from '../rig/toolchain/progress.ts';
import { canRunInBackground, startInBackground } from './background.ts';
import { changedFiles, filesBelow, readImports } from './checkout.ts';
import { expectedSeconds } from './durations.ts';
import { collectFailures } from './failure-log.ts';
import { planQuickRun } from './quick-plan.ts';
import { filesOfSuite, onlyComputes } from './suites.ts';

const step = (title: string, [program = '', ...args]: readonly string[], env = {}): boolean => {
  console.log(`\n${title} ...`);
  const startedMs = performance.now();
  const { status, error } = spawnSync(program, args, {
    stdio: 'inherit',
    env: { ...process.env, ...env },
  });
  if (error !== undefined) throw error;
  const took = inMinutes((performance.now() - startedMs) / 1000);
  console.log(`${title}: ${status === 0 ? 'done' : 'FAILED'} after ${took}.`);
  return status === 0;
};

const VITEST = ['vitest', 'run'];
const TOOLS = ['node', 'test/rig/toolchain/main.ts', 'ensure'];

/** No folder can have this path, so a misplaced test also fails on a machine that has the programs. */
const WITHOUT_PROGRAMS = {
  HOMEOSTAT_CACHE: '/dev/null/name-a-test-that-needs-programs.live.test.ts',
};

/** Arguments are those of Vitest. Unless they start with a flag, they choose the files. */
const testFast = (args: readonly string[]): boolean => {
  const files = (args[0] ?? '-').startsWith('-') ? filesOfSuite('test') : [];
  return step('Fast tests that need only Node', [...VITEST, ...files, ...args], WITHOUT_PROGRAMS);
};

const test = (): boolean =>
  step('Checks of types, lint, imports, unused code and generated files', [
    'npm',
    'run',
    '-s',
    'check',
  ]) && testFast([]);

const SLOW = 'Slow tests that need only Node';
const LIVE = 'Tests with real programs';
const BACKGROUND = 'Slow tests in the background';

const testLoop = (files: readonly string[]): boolean =>
  step(SLOW, [...VITEST, ...files], WITHOUT_PROGRAMS);

const testLive = async (): Promise<boolean> => {
  const failures = collectFailures();
  const slow = filesOfSuite('test-loop');
  const beside = canRunInBackground() ? slow.filter(onlyComputes) : [];
  const finish = beside.length > 0 && startInBackground([...VITEST, ...beside], WITHOUT_PROGRAMS);
  const failed: string[] = [];
  // The programs come first, so that no compiler takes the CPU from tests that depend on timing.
  const hasPrograms = step('Programs for the tests', TOOLS);
  if (!(hasPrograms && step(LIVE, [...VITEST, ...filesOfSuite('test-live')]))) failed.push(LIVE);
  if (!testLoop(slow.filter((file) => !beside.includes(file)))) failed.push(SLOW);
  if (finish) {
    console.log(`\n${BACKGROUND} ...`);
    if (!(await finish())) failed.push(BACKGROUND);
  }
  process.stderr.write(failures());
  for (const title of failed) console.error(`${title}: FAILED, see above.`);
  return failed.length === 0;
};

const testPart = (part: string): boolean => {
  const env = { HOMEOSTAT_TEST_LONG: '1' };
  const { tools } = PARTS[part]!;
  const flags = tools === 'gitops' ? ['--gitops'] : [];
  if (tools && !step(`Programs for part ${part}`, [...TOOLS, ...flags], env)) return false;
  return step(`Part ${part}`, [...VITEST, ...filesOf(part)], env);
};

const testLong = (parts: readonly string[]): boolean => {
  const failed = parts.filter((part) => !testPart(part));
  if (failed.length > 0) console.error(`Failed parts: ${failed.join(', ')}.`);
  return failed.length === 0;
};

const quick = ([folder = '']: readonly string[]): boolean => {
  const files = folder === '' ? changedFiles() : filesBelow(folder);
  if (files.length === 0) {
    const cause =
      folder === ''
        ? 'Nothing differs from the last commit.'
        : `The project has no files in "${folder}".`;
    console.error(`${cause} Name a folder, for example: make quick DIR=src/control/healing`);
    return folder === '';
  }
  const plan = planQuickRun(files, readImports(), expectedSeconds);
  const lint = ['biome', 'check', '--error-on-warnings', '--no-errors-on-unmatched'];
  const results = [
    plan.lint.length === 0 || step('Lint', [...lint, ...plan.lint]),
    ...plan.checks.map((name) => step(`Check of ${name}`, ['npm', 'run', '-s', `check:${name}`])),
    plan.tests.length === 0 || step('Nearest tests', [...VITEST, ...plan.tests], WITHOUT_PROGRAMS),
  ];
  console.log(`\nRan ${plan.tests.length} test files. Related to these files, and not run:`);
  console.log(`  make test        ${plan.omitted.test} more files`);
  console.log(`  make test-loop   ${plan.omitted.loop} more files`);
  console.log(`  make test-live   ${plan.omitted.live} files`);
  for (const part of plan.longParts) console.log(`  make test-long PART=${part}`);
  return results.every(Boolean);
};

const TARGETS = {
  test,
  'test-fast': testFast,
  'test-loop': () => testLoop(filesOfSuite('test-loop')),
  'test-live': testLive,
  'test-long': testLong,
  quick,
};
const [target, ...args] = process.argv.slice(2);
if (!(await TARGETS[target as keyof typeof TARGETS](args))) process.exitCode = 1;
