// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { CountReporter } from './test/count-reporter.ts';
import { BACKGROUND, LANE } from './test/lanes.ts';
import { IS_LONG, ofLength } from './test/length.ts';
import { LongestFirst } from './test/longest-first.ts';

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

/** A test in the background may get hardly any CPU until the foreground has ended. */
const timeoutOf = (minutes: number): number => (LANE === 'background' ? 45 : minutes) * MINUTE;

interface Kind {
  readonly name: string;
  readonly minutes: number;
  readonly group: number;
  readonly workers: number;
  /** False: files of a worker share its modules, which are then loaded once, and its control plane. */
  readonly isolate?: boolean;
  /** True: Vite loads all modules, so that `vi.mock` works. */
  readonly mocksModules?: boolean;
}

/** Files that a slow machine starves beside other clusters; each runs while no other cluster does. */
const ALONE: Readonly<Record<string, readonly string[]>> = {
  'scenario-alone': [
    // It counts every lost request of programs that live for minutes.
    'test/scenario/replacement.test.ts',
    // It counts notices, and one that is answered too late, or whose sender is killed, comes twice.
    'test/scenario/partition-clients.long.test.ts',
    // A deadlock must be healed within two minutes, the start of a JVM included.
    'test/scenario/deadlocks.long.test.ts',
    // A second restart is refused when the first took more than a tenth of the pod's life.
    ...(IS_LONG ? ['test/scenario/demo.test.ts'] : []),
  ],
  // At full length four operators start again and again.
  'cluster-alone': IS_LONG ? ['test/cluster/kill-sweep/kill-sweep.test.ts'] : [],
};

/**
 * The kinds of test. Groups run one after the other; the kinds of a group share its workers, so each names
 * the same number. Many files wait for programs of their own: three of them keep two cores at work, and with
 * more a leader may lose its Lease because it has no processor.
 */
const kinds: readonly Kind[] = [
  { name: 'unit', minutes: ofLength(6, 20), group: 0, workers: 3, isolate: false },
  { name: 'contract', minutes: ofLength(6, 20), group: 0, workers: 3, isolate: false },
  { name: 'docs', minutes: ofLength(10, 20), group: 1, workers: 3 },
  { name: 'collector', minutes: 10, group: 1, workers: 3, mocksModules: true },
  { name: 'browser', minutes: 10, group: 1, workers: 3 },
  { name: 'chart', minutes: 20, group: 1, workers: 3 },
  { name: 'rig', minutes: 15, group: 1, workers: 3 },
  { name: 'cluster', minutes: 25, group: 1, workers: 3, isolate: false },
  { name: 'scenario', minutes: 20, group: 1, workers: 3 },
  // The short form is one file that mostly waits, so it runs beside the tests that need no cluster.
  { name: 'scenario-alone', minutes: 20, group: ofLength(0, 2), workers: ofLength(3, 1) },
  { name: 'cluster-alone', minutes: 25, group: 3, workers: 1 },
];

const filesOf = (kind: string): readonly string[] =>
  LANE === 'background'
    ? BACKGROUND.filter((glob) => glob.startsWith(`test/${kind}/`))
    : (ALONE[kind] ?? [`test/${kind}/**/*.test.ts`]);

export default defineConfig({
  test: {
    reporters: ['default', new CountReporter()],
    sequence: { sequencer: LongestFirst },
    projects: kinds.map(({ name, minutes, group, workers, isolate = true, mocksModules }) => ({
      // Projects that share a Vite server also share its decision to leave a module to Node. A plugin prevents sharing.
      plugins: mocksModules ? [{ name: 'own-server' }] : [],
      test: {
        name,
        include: [...filesOf(name)],
        exclude: [
          ...(WITH_LONG_FILES ? [] : ['**/*.long.test.ts']),
          ...(name in ALONE ? [] : Object.values(ALONE).flat()),
          ...(LANE === 'foreground' ? BACKGROUND : []),
        ],
        globalSetup: ['test/require-node-24.ts'],
        testTimeout: timeoutOf(minutes),
        hookTimeout: timeoutOf(minutes),
        maxWorkers: workers,
        pool: 'forks',
        isolate,
        server: { deps: { external: mocksModules ? [] : [LOADED_BY_NODE] } },
        // Those that draw values are among these.
        setupFiles: isolate ? [] : ['test/seeded-properties.ts'],
        // Programs in Go live for seconds here, and would spend a tenth of them on their garbage.
        env: { NODE_COMPILE_CACHE, GOGC: '300' },
        sequence: { groupOrder: group },
      },
    })),
  },
});
