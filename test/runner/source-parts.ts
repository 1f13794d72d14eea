// SPDX-License-Identifier: Apache-2.0
// Long tests run the operator as a process, so their imports do not show which source they cover.

const QUORUM = ['handovers', 'partition', 'quorum', 'patroni', 'sentinel', 'sentinel-events'];

/** The parts of `make test-long` that cover a folder. A file has those of every folder that contains it. */
export const SOURCE_PARTS: Readonly<Record<string, readonly string[]>> = {
  demo: ['leaks', 'demo', 'rules'],
  examples: ['demo', 'scenario', 'data-stores'],
  'examples/rules': ['rules'],
  'src/analysis': ['analysis', 'rest'],
  'src/analysis/concurrency': ['deadlocks'],
  'src/analysis/demand': ['surge'],
  'src/analysis/diagnosis': ['demo', 'scenario'],
  'src/analysis/leaks': ['replacement', 'leaks', 'data-stores', 'runtimes'],
  'src/analysis/quorum': ['partition'],
  'src/analysis/releases': ['demo', 'cluster'],
  'src/api': ['contract', 'cluster', 'upgrade'],
  'src/base': ['unit', 'contract'],
  'src/cli': ['contract', 'cluster', 'packaging'],
  'src/console': ['cluster', 'console', 'rest'],
  'src/control': ['control-loop', 'contract'],
  'src/control/change': ['kill-sweep'],
  'src/control/gitops': ['gitops'],
  'src/control/healing': ['kill-sweep', 'cluster', 'replacement', 'data-stores', 'demo'],
  'src/control/healing/actions/runbook': ['rules'],
  'src/control/incidents': ['upgrade', 'growth', 'scenario'],
  'src/control/quorum': QUORUM,
  'src/control/scaling': ['cluster', 'surge'],
  'src/ingestion': ['contract', 'cluster-faults', 'rest'],
  'src/ingestion/prometheus': ['surge'],
  'src/kubernetes': ['contract', 'cluster-faults', 'cluster'],
  'src/offline': ['contract', 'rest'],
  'src/operator': ['kill-sweep', 'cluster-faults', 'shards', 'upgrade'],
  'src/theory': ['unit'],
  'src/theory/control': ['surge'],
  'src/theory/replication': QUORUM,
  tools: ['packaging'],
};

export const longPartsOfSource = (file: string): readonly string[] =>
  Object.entries(SOURCE_PARTS).flatMap(([folder, parts]) =>
    file.startsWith(`${folder}/`) ? parts : [],
  );
