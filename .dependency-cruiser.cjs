// SPDX-License-Identifier: Apache-2.0
// Who may import whom; docs/architecture.md says what each folder is.
'use strict';

const { readFileSync } = require('node:fs');
const { join } = require('node:path');

const PURE =
  '^src/(domain|theory|expression|objects|analysis|safety|gather|cache|change|incidents|gitops|healing|scaling|quorum|status|verify)/';
/** Hashes with `node:crypto`, which does no I/O. */
const HASH_NAME = '/hash-name\\.ts$';
/** Folders of plug-ins, each a file or a folder. None may import its sibling: only their index does. */
const PLUGIN_FOLDERS = [
  'healing/actions',
  'healing/strategies',
  'safety/guards',
  'safety/invariants',
];
/** What the three controllers build on. They never import each other. */
const BELOW_CONTROLLERS = [
  'domain',
  'api',
  'objects',
  'kube',
  'instrumentation',
  'safety',
  'gather',
  'cache',
  'incidents',
  'change',
];

/** Each row: a folder, and what of `src` it may import besides itself. */
const MAY_IMPORT = {
  domain: [],
  theory: [],
  expression: ['domain'],
  api: ['domain'],
  objects: ['domain', 'api'],
  kube: ['domain', 'api', 'errors.ts'],
  instrumentation: ['domain'],
  monitor: ['domain', 'analysis', 'theory/series', 'instrumentation', 'errors.ts'],
  analysis: ['domain', 'theory', 'api'],
  offline: ['domain', 'theory'],
  safety: [
    'domain',
    'api',
    'theory',
    'expression',
    'analysis/core/ring.ts',
    'monitor/otlp/semantics/metrics/metric-names.ts',
  ],
  gather: ['domain', 'api', 'objects', 'safety'],
  cache: ['domain', 'api', 'objects', 'kube', 'instrumentation'],
  incidents: [
    'domain',
    'api',
    'objects',
    'kube/write-status.ts',
    'instrumentation',
    'gather',
    'cache',
  ],
  change: [
    'domain',
    'api',
    'objects',
    'kube/write-status.ts',
    'safety',
    'gather',
    'cache',
    'incidents',
  ],
  gitops: ['domain', 'api', 'objects', 'gather'],
  healing: [...BELOW_CONTROLLERS, 'gitops', 'analysis'],
  scaling: [...BELOW_CONTROLLERS, 'gitops', 'theory'],
  quorum: [...BELOW_CONTROLLERS, 'theory', 'analysis'],
  notices: ['domain', 'api', 'objects', 'kube', 'cache', 'incidents', 'gitops/source-text.ts'],
  verify: ['domain', 'api', 'objects', 'theory', 'safety', 'healing', 'scaling/decide'],
  status: [...BELOW_CONTROLLERS, 'healing', 'scaling', 'quorum', 'verify'],
  manager: [...BELOW_CONTROLLERS, 'healing', 'scaling', 'quorum', 'notices', 'status', 'monitor'],
  threads: ['domain', 'monitor', 'analysis', 'instrumentation', 'verify', 'config.ts'],
  checkpoint: ['domain', 'kube', 'instrumentation'],
  serve: ['domain', 'cache/event-memory.ts', 'instrumentation', 'api', 'errors.ts'],
  simulate: ['domain', 'theory', 'api', 'analysis'],
  backtest: [
    ...BELOW_CONTROLLERS,
    'monitor',
    'analysis',
    'healing',
    'quorum/adapters/databases.ts',
    'manager',
    'simulate',
  ],
  'console/model': [],
  'console/page': ['console/model'],
  console: [
    'domain',
    'api',
    'objects',
    'kube/resource.ts',
    'safety',
    'incidents/text',
    'gitops/source-text.ts',
    'incidents/concurrency-text.ts',
    'incidents/concurrency-drawing.ts',
  ],
  cli: [
    'domain',
    'api',
    'objects',
    'kube',
    'instrumentation',
    'safety',
    'change/approval/admission-policy.ts',
    'healing/unfinished-action.ts',
    'incidents/text',
    'gitops/source-text.ts',
    'incidents/concurrency-text.ts',
    'incidents/concurrency-drawing.ts',
    'scaling/decide',
    'quorum/decide',
    'offline',
    'monitor/prometheus',
    'verify',
    'simulate',
    'backtest',
    'console',
    'errors.ts',
    'registered.ts',
    'rbac.ts',
    'version.ts',
    'operator-command.ts',
  ],
};

/** The folders of the analysis, in the order of its registry. Each may import only those before it. */
const ANALYSIS = [
  'core',
  'histograms',
  ...readFileSync(join(__dirname, 'src/analysis/registry.ts'), 'utf8')
    .match(/MODULES = \[([^\]]*)\]/)[1]
    .match(/\w+/g)
    .map((name) => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)),
];

const escaped = (path) => path.replaceAll('.', '\\.');

module.exports = {
  forbidden: [
    { name: 'no-cycle', severity: 'error', from: {}, to: { circular: true } },
    {
      name: 'pure',
      comment: 'the pure middle does no I/O: no Node core module but util and assert',
      severity: 'error',
      from: {
        path: PURE,
        pathNot: ['^src/(cache/watches|quorum/adapters|gitops/hosts)/', HASH_NAME],
      },
      to: { dependencyTypes: ['core'], pathNot: '^(node:)?(util|assert)$' },
    },
    {
      name: 'decide-is-pure',
      comment: 'decisions get their facts as arguments',
      severity: 'error',
      from: { path: '^src/([^/]+)/decide/' },
      to: { path: '^src/', pathNot: '^src/($1/decide|domain|api|theory|analysis|safety)/' },
    },
    {
      name: 'domain-imports-nothing',
      severity: 'error',
      from: { path: '^src/base/domain/' },
      to: { pathNot: '^src/base/domain/|^(node:)?crypto$' },
    },
    {
      name: 'theory-knows-no-package',
      severity: 'error',
      from: { path: '^src/theory/([^/]+)/' },
      to: { pathNot: '^src/theory/$1/' },
    },
    {
      name: 'client-node-only-in-kube',
      severity: 'error',
      from: {
        path: '^src/',
        pathNot: '^src/kubernetes/client/|^src/monitor/prometheus/http-api\\.ts$',
      },
      to: { path: 'node_modules/(@kubernetes/client-node|undici)/' },
    },
    {
      name: 'cel-only-in-expression',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/control/expression/' },
      to: { path: '(^|/)@bufbuild/' },
    },
    {
      name: 'page-knows-only-the-model',
      comment: 'the page runs in a browser',
      severity: 'error',
      from: { path: '^src/console/page/' },
      to: {
        pathNot:
          '^src/console/(page|model)/|^src/base/domain/|(^|/)(preact|uplot|@dagrejs/dagre)(/|$)',
      },
    },
    {
      name: 'page-is-only-bundled',
      severity: 'error',
      from: { pathNot: '^(src/console/page|test)/' },
      to: { path: '^src/console/page/' },
    },
    {
      name: 'product-does-not-import-tests',
      severity: 'error',
      from: { path: '^src/' },
      to: { path: '^(test|demo|tools)/' },
    },
    ...Object.entries(MAY_IMPORT).map(([folder, allowed]) => ({
      name: `direction:${folder}`,
      severity: 'error',
      from: { path: `^src/${folder}/` },
      to: {
        path: '^src/',
        pathNot: [folder, ...allowed].map((each) =>
          each.endsWith('.ts') ? `^src/${escaped(each)}$` : `^src/${each}/`,
        ),
      },
    })),
    ...ANALYSIS.map((folder, index) => ({
      name: `order:analysis/${folder}`,
      comment: 'a module imports only the modules before it in src/analysis/registry.ts',
      severity: 'error',
      from: { path: `^src/analysis/${folder}/` },
      to: {
        path: '^src/analysis/',
        pathNot: `^src/analysis/(${ANALYSIS.slice(0, index + 1).join('|')})/`,
      },
    })),
    ...PLUGIN_FOLDERS.map((folder) => ({
      name: `leaf:${folder}`,
      severity: 'error',
      from: { path: `^src/${folder}/(?!index\\.ts$)([^/.]+)(?:/|\\.ts$)` },
      to: { path: `^src/${folder}/`, pathNot: `^src/${folder}/$1(?:/|\\.ts$)` },
    })),
  ],
  options: {
    // It sees imports of types too. `tsPreCompilationDeps` would ask for a compiler API that TypeScript 7 lacks.
    parser: 'swc',
    doNotFollow: { path: 'node_modules' },
    // Not in node_modules: a rule on a package would never see it.
    exclude: { path: '^(?!.*node_modules/).*(testdata|/dist/)' },
  },
};
