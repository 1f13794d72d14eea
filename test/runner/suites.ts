// SPDX-License-Identifier: Apache-2.0
import { projectFiles } from '../docs/markdown.ts';

/** The first target of the Makefile that runs a file. `test-live` includes `test-loop`, and `test-long` runs all files. */
export type Suite = 'test' | 'test-loop' | 'test-live' | 'test-long';

/** The suite by the start of a path below `test/`; the longest match decides. All other files belong to `test-live`. */
export const PLACES: Readonly<Record<'test' | 'test-loop', readonly string[]>> = {
  test: [
    'unit/',
    'docs/',
    'rig/fault-proxy/',
    'rig/control-plane/component.',
    'rig/real-node/address-plan.',
    'rig/real-node/cgroups.',
    'rig/real-node/requirements.',
    // Each action through the whole loop.
    'contract/change/unhindered.',
    'contract/change/complete.',
    'contract/gitops/pull-requests.',
    'contract/loop/whole-loop.',
    'contract/loop/deadlock.',
    'contract/loop/rollback.',
    // What a new field, action, detector or guard has to pass.
    'contract/api/',
    'contract/actions.',
    'contract/detectors.',
    'contract/safety/guards.',
    'contract/safety/invariants.',
    'contract/released/objects.',
    // The way in for telemetry.
    'contract/otlp/sdk-exporters.',
  ],
  'test-loop': [
    'contract/',
    // Their short forms replay recordings or use a model.
    'scenario/diagnosis.',
    'scenario/growth.',
    // Each takes about ten seconds or more.
    'docs/import-directions.',
    'docs/samples.',
    'unit/analysis/concurrency/deadlock/detector.',
    'unit/analysis/diagnosis/doubt.',
    'unit/analysis/diagnosis/evidence.',
    'unit/analysis/diagnosis/shops.',
    'unit/analysis/leaks/ladder.',
    'unit/analysis/leaks/load-bursts.',
    'unit/analysis/leaks/rising-load.',
    'unit/analysis/requests/callers.',
    'unit/analysis/symptoms/latency/waiting-messages.',
    'unit/cli/backtest.',
    'unit/ingestion/otlp/semantics/canonical-form.',
  ],
};

const LONGEST_FIRST = (['test', 'test-loop'] as const)
  .flatMap((suite) => PLACES[suite].map((start) => ({ suite, start: `test/${start}` })))
  .sort((a, b) => b.start.length - a.start.length);

export const suiteOf = (file: string): Suite => {
  if (file.endsWith('.long.test.ts')) return 'test-long';
  if (file.endsWith('.live.test.ts')) return 'test-live';
  return LONGEST_FIRST.find(({ start }) => file.startsWith(start))?.suite ?? 'test-live';
};

const ON_VIRTUAL_CLOCK = [
  /^test\/contract\/(change|protocol|replication|scaling)\//,
  /^test\/contract\/(loop\/(?!notices\.)|quorum\/(?!etcd-access\.))/,
  /^test\/contract\/(golden\.|symptoms(-recorded)?\.|soak\/(?!gate\.))/,
  /^test\/contract\/gitops\/(parents|revert|suspend|suspension-end)\./,
  /^test\/unit\/analysis\//,
];

/** Such a file has no socket, thread or deadline in real time, so it passes however little CPU it gets. */
export const onlyComputes = (file: string): boolean =>
  ON_VIRTUAL_CLOCK.some((paths) => paths.test(file));

export const TEST_FILE = /^test\/.*\.test\.ts$/;

export const filesOfSuite = (suite: Suite): readonly string[] =>
  projectFiles(TEST_FILE).filter((file) => suiteOf(file) === suite);
