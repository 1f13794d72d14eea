// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { IS_LONG, ofLength } from './test/length.ts';
import { IS_BACKGROUND } from './test/runner/background.ts';
import { CountReporter } from './test/runner/count-reporter.ts';
import { LongestFirst } from './test/runner/longest-first.ts';
import { ProgressReporter } from './test/runner/progress-reporter.ts';
import { FEWER_COMPILATIONS } from './test/runner/v8-flags.ts';

/** Deadlines are generous: the machines that run this are slow and shared. */
const MINUTE = 60_000;

/** Tests start hundreds of processes and threads from source: Node compiles each file once for all. */
const NODE_COMPILE_CACHE = join(import.meta.dirname, 'node_modules/.cache/node');

/**
 * Node loads everything but the test files itself, as it does in production. Vite would transform thousands of files
 * for each kind of test, and turn each use of an import into a call. `vi.mock` does not reach what Node loads.
 */
const LOADED_BY_NODE = /(?<!\.test)\.ts$/;

/** A long file also runs when the command line names it; then in its short form, if it has one. */
const WITH_LONG_FILES = IS_LONG || process.argv.some((argument) => argument.includes('.long'));

interface Kind {
  readonly name: string;
  readonly minutes: number;
  /** False: files of a worker share its modules, which are then loaded once, and its control plane. */
  readonly isolate?: boolean;
  /** True: Vite loads all modules, so that `vi.mock` works. */
  readonly mocksModules?: boolean;
}

/** Files that a slow machine starves beside other clusters; each runs while no other cluster does. */
const ALONE: Readonly<Record<string, readonly string[]>> = {
  'scenario-alone': [
    // It counts every lost request of programs that live for minutes.
    ...(IS_LONG ? ['test/scenario/replacement.test.ts'] : []),
    // It counts notices, and one that is answered too late, or whose sender is killed, comes twice.
    'test/scenario/partition-clients.long.test.ts',
    // It counts every lost request of a leak that kills within two minutes.
    'test/scenario/near-limit.long.test.ts',
    // It counts every lost request of JVMs whose heaps fill within minutes.
    'test/scenario/runtimes.long.test.ts',
    // A deadlock must be healed within two minutes, the start of a JVM included.
    'test/scenario/deadlocks.long.test.ts',
    // A second restart is refused when the first took more than a tenth of the pod's life.
    ...(IS_LONG ? ['test/scenario/demo.test.ts'] : []),
  ],
  // At full length four operators start again and again.
  'cluster-alone': IS_LONG ? ['test/cluster/kill-sweep/kill-sweep.test.ts'] : [],
};

/** Many files wait for programs: three keep two cores busy, and with more a leader may lose its Lease for lack of CPU. */
const WORKERS = IS_BACKGROUND ? 2 : 3;

/** In the background a test may get almost no CPU until the tests with real programs have ended. */
const timeoutMs = (minutes: number): number => (IS_BACKGROUND ? 60 : minutes) * MINUTE;

/** Fewer collections and threads. Not for all tests, since some measure or limit memory. */
const LARGE_HEAP = [
  '--initial-old-space-size=768',
  '--min-semi-space-size=64',
  '--max-semi-space-size=128',
  '--single-threaded-gc',
];

const kinds: readonly Kind[] = [
  { name: 'unit', minutes: ofLength(6, 20), isolate: false },
  { name: 'contract', minutes: ofLength(6, 20), isolate: false },
  { name: 'docs', minutes: ofLength(10, 20) },
  { name: 'collector', minutes: 10, mocksModules: true },
  { name: 'browser', minutes: 10 },
  { name: 'chart', minutes: 20 },
  { name: 'rig', minutes: 15 },
  { name: 'cluster', minutes: 25, isolate: false },
  { name: 'scenario', minutes: 20 },
  { name: 'scenario-alone', minutes: 20 },
  { name: 'cluster-alone', minutes: 25 },
];

export default defineConfig({
  test: {
    // Long tests print measurements, which the minimal reporter would hide.
    reporters: [
      ...(WITH_LONG_FILES ? ['default'] : ['minimal', new ProgressReporter()]),
      new CountReporter(),
    ],
    globalSetup: ['test/runner/global-setup.ts'],
    sequence: { sequencer: LongestFirst },
    projects: kinds.map(({ name, minutes, isolate = true, mocksModules }) => ({
      // Projects that share a Vite server also share its decision to leave a module to Node. A plugin prevents sharing.
      plugins: mocksModules ? [{ name: 'own-server' }] : [],
      test: {
        name,
        include: [...(ALONE[name] ?? [`test/${name}/**/*.test.ts`])],
        exclude: [
          ...(WITH_LONG_FILES ? [] : ['**/*.long.test.ts']),
          ...(name in ALONE ? [] : Object.values(ALONE).flat()),
        ],
        testTimeout: timeoutMs(minutes),
        hookTimeout: timeoutMs(minutes),
        maxWorkers: name in ALONE ? 1 : WORKERS,
        pool: 'forks',
        execArgv: [...FEWER_COMPILATIONS, ...(IS_BACKGROUND ? LARGE_HEAP : [])],
        isolate,
        server: { deps: { external: mocksModules ? [] : [LOADED_BY_NODE] } },
        // Those that draw values are among these.
        setupFiles: isolate ? [] : ['test/seeded-properties.ts'],
        // Programs in Go live for seconds here, and would spend a tenth of them on their garbage.
        env: { NODE_COMPILE_CACHE, GOGC: '300' },
        sequence: { groupOrder: name in ALONE ? 1 : 0 },
      },
    })),
  },
});
