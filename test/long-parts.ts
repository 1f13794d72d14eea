// SPDX-License-Identifier: Apache-2.0
// The parts of `make test-long`. Each takes at most 30 minutes on two cores, and is one job of
// .github/workflows/nightly.yaml.
import { projectFiles } from './docs/markdown.ts';

interface Part {
  /** Matches paths below `test/`. A file belongs to the first part that matches it. */
  readonly files: RegExp;
  /** What is built before the tests start, so that no compiler competes with them. `gitops` includes `cluster`. */
  readonly tools?: 'cluster' | 'gitops';
}

export const PARTS: Readonly<Record<string, Part>> = {
  analysis: { files: /^unit\/analysis\// },
  unit: { files: /^unit\// },
  'control-loop': { files: /^contract\/(loop|protocol|safety)\// },
  contract: { files: /^contract\/(?!golden)/ },
  'gitops-parents': { files: /^cluster\/gitops\/(parents|hub)\./, tools: 'gitops' },
  gitops: { files: /^cluster\/gitops\//, tools: 'gitops' },
  'kill-sweep': { files: /^cluster\/kill-sweep\//, tools: 'cluster' },
  'cluster-faults': { files: /^cluster\/(bad-input|kube|rbac)\//, tools: 'cluster' },
  shards: { files: /^cluster\/(shards|scale|two-replicas)\//, tools: 'cluster' },
  handovers: { files: /^cluster\/quorum\/.*(at-stake|-status)/, tools: 'cluster' },
  cluster: { files: /^cluster\//, tools: 'cluster' },
  'gitops-install': { files: /^chart\/(argocd|flux)/, tools: 'gitops' },
  'upgrade-incidents': { files: /^chart\/upgrade-with-incidents/, tools: 'cluster' },
  upgrade: { files: /^chart\/.*upgrade/, tools: 'cluster' },
  packaging: { files: /^chart\/(release|packages|image)\./, tools: 'cluster' },
  console: { files: /^chart\/console-(pods|outage)\./, tools: 'cluster' },
  forgery: { files: /^chart\/forgery\./, tools: 'cluster' },
  chart: { files: /^chart\//, tools: 'cluster' },
  replacement: { files: /^scenario\/replacement\./, tools: 'cluster' },
  leaks: { files: /^scenario\/(demo|left-alone)\./, tools: 'cluster' },
  'data-stores': { files: /^scenario\/(data-stores|near-limit)\./, tools: 'cluster' },
  runtimes: { files: /^scenario\/runtimes\./, tools: 'cluster' },
  demo: { files: /^scenario\/(demo-scenarios|tutorial)\./, tools: 'cluster' },
  deadlocks: { files: /^scenario\/deadlocks\./, tools: 'cluster' },
  'dead-ends': { files: /^scenario\/dead-ends\./, tools: 'cluster' },
  partition: { files: /^scenario\/partition/, tools: 'cluster' },
  quorum: { files: /^scenario\/quorum/, tools: 'cluster' },
  patroni: { files: /^scenario\/patroni\./, tools: 'cluster' },
  sentinel: { files: /^scenario\/sentinel\./, tools: 'cluster' },
  'sentinel-charts': { files: /^scenario\/sentinel-charts\./, tools: 'cluster' },
  'sentinel-events': { files: /^scenario\/sentinel-events\./, tools: 'cluster' },
  surge: { files: /^scenario\/(surge|spike|worker-pool|prometheus)\./, tools: 'cluster' },
  rules: { files: /^scenario\/rules\./, tools: 'gitops' },
  growth: { files: /^scenario\/growth\./ },
  kafka: { files: /^scenario\/kafka\./ },
  llama: { files: /^scenario\/llama\./ },
  scenario: { files: /^scenario\//, tools: 'cluster' },
  rig: { files: /^rig\//, tools: 'cluster' },
  rest: { files: /./, tools: 'cluster' },
};

export const partOf = (file: string): string | undefined =>
  Object.entries(PARTS).find(([, { files }]) => files.test(file.slice('test/'.length)))?.[0];

export const filesOf = (part: string): readonly string[] =>
  projectFiles(/^test\/.*\.test\.ts$/).filter((file) => partOf(file) === part);
