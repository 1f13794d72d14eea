// SPDX-License-Identifier: Apache-2.0
// Who may import whom; the README of each folder of src says what it is.
'use strict';

const { readFileSync } = require('node:fs');
const { join } = require('node:path');

const PURE = '^src/(base/domain|theory|kubernetes/(objects|cache)|analysis|control)/';
/** These hash with `node:crypto` or compress with `node:zlib`, which do no I/O. */
const CODECS = '/(hash-name|secret-shares)\\.ts$';
/** Folders of plug-ins, each a file or a folder. None may import its sibling: only their index does. */
const PLUGIN_FOLDERS = [
  'control/healing/actions',
  'control/safety/guards',
  'control/safety/invariants',
];
/** What the three controllers build on. They never import each other. */
const BELOW_CONTROLLERS = [
  'base/domain',
  'api',
  'kubernetes/objects',
  'kubernetes/client',
  'base/instrumentation',
  'control/safety',
  'control/gather',
  'kubernetes/cache',
  'control/incidents',
  'control/change',
];

/** Each row: a folder, and what of `src` it may import besides itself. A subfolder must satisfy its parent's row too. */
const MAY_IMPORT = {
  base: [],
  kubernetes: ['base', 'api'],
  control: ['base', 'api', 'theory', 'kubernetes', 'ingestion', 'analysis'],
  operator: ['base', 'api', 'kubernetes', 'ingestion', 'analysis', 'control'],
  'base/domain': [],
  theory: [],
  'control/expression': ['base/domain'],
  api: ['base/domain'],
  'kubernetes/objects': ['base/domain', 'api'],
  'kubernetes/client': ['base/domain', 'api', 'base/errors.ts'],
  'base/instrumentation': ['base/domain'],
  ingestion: [
    'base/domain',
    'base/credential-file.ts',
    'analysis/histograms',
    'analysis/requests',
    'analysis/signals/logs',
    'theory/series',
    'base/instrumentation',
    'base/errors.ts',
  ],
  analysis: ['base/domain', 'theory', 'api'],
  'offline/consistency': [],
  'offline/nets': [],
  'offline/hazards': ['base/domain', 'offline/nets'],
  'control/safety': [
    'base/domain',
    'api',
    'theory',
    'control/expression',
    'analysis/core/ring.ts',
    'ingestion/otlp/semantics/metrics/metric-names.ts',
  ],
  'control/gather': ['base/domain', 'api', 'kubernetes/objects', 'control/safety'],
  'kubernetes/cache': [
    'base/domain',
    'api',
    'kubernetes/objects',
    'kubernetes/client',
    'base/instrumentation',
  ],
  'control/incidents': [
    'base/domain',
    'api',
    'kubernetes/objects',
    'kubernetes/client/write-status.ts',
    'base/instrumentation',
    'control/gather',
    'kubernetes/cache',
  ],
  'control/change': [
    'base/domain',
    'api',
    'kubernetes/objects',
    'kubernetes/client/write-status.ts',
    'control/safety',
    'control/gather',
    'kubernetes/cache',
    'control/incidents',
  ],
  'control/gitops': ['base/domain', 'api', 'kubernetes/objects', 'control/gather'],
  'control/healing': [...BELOW_CONTROLLERS, 'control/gitops', 'theory', 'analysis'],
  'control/scaling': [...BELOW_CONTROLLERS, 'control/gitops', 'theory'],
  'control/quorum': ['base/credential-file.ts', ...BELOW_CONTROLLERS, 'theory', 'analysis'],
  'control/investigator': [
    ...BELOW_CONTROLLERS,
    'control/healing',
    'analysis/signals/logs',
    'base/credential-file.ts',
  ],
  'control/notifications': [
    'base/domain',
    'api',
    'kubernetes/objects',
    'kubernetes/client',
    'kubernetes/cache',
    'control/incidents',
    'control/gitops/source-text.ts',
  ],
  'control/verify': [
    'base/domain',
    'api',
    'kubernetes/objects',
    'theory',
    'control/safety',
    'control/healing',
    'control/scaling/decide',
  ],
  'control/status': [
    ...BELOW_CONTROLLERS,
    'control/healing',
    'control/scaling',
    'control/quorum',
    'control/verify',
  ],
  'operator/manager': [
    ...BELOW_CONTROLLERS,
    'control/gitops/suspension.ts',
    'control/healing',
    'control/scaling',
    'control/quorum',
    'control/investigator',
    'control/notifications',
    'control/status',
    'ingestion',
  ],
  'operator/threads': [
    'base/domain',
    'ingestion',
    'analysis',
    'base/instrumentation',
    'control/verify',
    'operator/config.ts',
  ],
  'operator/tenant-queries': [
    'base/domain',
    'control/healing/actions/undo/revert/difference.ts',
    'control/healing/actions/undo/revert/value-store.ts',
    'base/errors.ts',
    'base/instrumentation',
    'api',
    'kubernetes/client',
    'kubernetes/objects',
    'kubernetes/cache/event-memory.ts',
    'ingestion/otlp/trust/tls-credentials.ts',
    'operator/serve',
    'operator/config.ts',
  ],
  'operator/serve': [
    'base/domain',
    'kubernetes/cache/event-memory.ts',
    'base/instrumentation',
    'api',
    'base/errors.ts',
  ],
  'offline/simulate': ['base/domain', 'theory', 'api', 'analysis'],
  'offline/scan': [
    ...BELOW_CONTROLLERS,
    'analysis',
    'control/healing',
    'operator/manager/object-deltas.ts',
  ],
  'offline/backtest': [
    ...BELOW_CONTROLLERS,
    'ingestion',
    'analysis',
    'control/healing',
    'control/quorum/adapters/databases.ts',
    'operator/manager',
    'offline/simulate',
  ],
  'offline/demo': [
    ...BELOW_CONTROLLERS,
    'theory',
    'ingestion',
    'analysis',
    'control/healing',
    'control/registered.ts',
    'control/quorum/adapters/databases.ts',
    'operator/manager',
    'offline/backtest',
    'offline/simulate',
  ],
  'offline/watch': [
    ...BELOW_CONTROLLERS,
    'ingestion',
    'analysis',
    'control/healing',
    'control/quorum/adapters/databases.ts',
    'operator/manager',
    'operator/serve',
    'offline/backtest',
    'offline/simulate',
  ],
  'console/model': ['base/domain'],
  'console/page': ['console/model'],
  console: [
    'base/domain',
    'api',
    'kubernetes/objects',
    'kubernetes/client/resource.ts',
    'control/safety',
    'control/incidents/text',
    'control/incidents/impact-level.ts',
    'control/incidents/harm-end.ts',
    'control/incidents/track-record',
    'control/gitops/source-text.ts',
    'control/incidents/concurrency-text.ts',
    'control/incidents/concurrency-drawing.ts',
  ],
  cli: [
    'base/domain',
    'base/credential-file.ts',
    'api',
    'kubernetes/objects',
    'kubernetes/client',
    'base/instrumentation',
    'control/safety',
    'control/change/approval/admission-policy.ts',
    'control/healing/diagnose/release/revisions.ts',
    'control/healing/source/template-changes.ts',
    'control/healing/actions/undo/revert/adapters.ts',
    'control/healing/actions/undo/revert/difference.ts',
    'control/healing/actions/undo/revert/exposure.ts',
    'control/healing/actions/undo/revert/value-store.ts',
    'control/healing/execute/unfinished-action.ts',
    'control/incidents/text',
    'control/incidents/impact-level.ts',
    'control/gitops/source-text.ts',
    'control/incidents/concurrency-text.ts',
    'control/incidents/concurrency-drawing.ts',
    'control/investigator',
    'control/scaling/decide',
    'control/quorum/decide',
    'control/quorum/option-obstacles.ts',
    'offline',
    'ingestion/declared',
    'ingestion/prometheus',
    'control/verify',
    'console',
    'base/errors.ts',
    'control/registered.ts',
    'operator/rbac.ts',
    'base/version.ts',
    'operator/command.ts',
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

/** The stages of healing before `execute`. Each imports only those before it, and the ports. */
const STAGES = ['detect', 'diagnose', 'plan', 'report'];

/** The folders of the stage `diagnose`. Each imports only those before it, and the types in `model.ts`. */
const DIAGNOSE = [
  'faults',
  'leaks',
  'changes',
  'limits',
  'release',
  'causes',
  'grouping',
  'assessment',
  'restart',
  'platform',
];

/** The files of `diagnose` whose functions decide, change or hold the cause. Only `pass.ts` calls them. */
const DIAGNOSIS_STEPS = [
  'causes/checks.ts',
  'causes/retries.ts',
  'causes/unlinked.ts',
  'faults/group-symptoms.ts',
  'grouping/reconcile.ts',
  'assessment/hold.ts',
  'assessment/rollback-proof.ts',
  'assessment/contradiction.ts',
  'assessment/victims.ts',
  'recovery/reader.ts',
];

/** All that each controller may import of `diagnose`. Keep it to three files: a controller only runs the stages. */
const DIAGNOSE_FOR_CONTROLLERS = {
  'root-cause-controller.ts': ['pass.ts', 'model.ts', 'grouping/update.ts'],
  'controller.ts': ['leaks/runs.ts', 'faults/workload-history.ts', 'grouping/opener.ts'],
};

const escaped = (path) => path.replaceAll('.', '\\.');
const inDiagnose = (file) => `^src/control/healing/diagnose/${escaped(file)}$`;

module.exports = {
  forbidden: [
    { name: 'no-cycle', severity: 'error', from: {}, to: { circular: true } },
    {
      name: 'pure',
      comment: 'the pure middle does no I/O: no Node core module but util and assert',
      severity: 'error',
      from: {
        path: PURE,
        pathNot: [
          '^src/(kubernetes/cache/watches|control/(quorum/adapters|gitops/hosts|notifications))/',
          '^src/control/investigator/endpoint/client\\.ts$',
          CODECS,
        ],
      },
      to: { dependencyTypes: ['core'], pathNot: '^(node:)?(util|assert)$' },
    },
    {
      name: 'decide-is-pure',
      comment: 'decisions get their facts as arguments',
      severity: 'error',
      from: { path: '^src/(control/[^/]+)/decide/' },
      to: {
        path: '^src/',
        pathNot: '^src/($1/decide|base/domain|api|theory|analysis|control/safety)/',
      },
    },
    {
      name: 'domain-imports-nothing',
      severity: 'error',
      from: { path: '^src/base/domain/' },
      to: { pathNot: '^src/base/domain/|^(node:)?crypto$' },
    },
    {
      name: 'runtime-knows-no-subject',
      comment: 'general tools and text know nothing about clusters, telemetry or healing',
      severity: 'error',
      from: { path: '^src/base/domain/(runtime|text)/' },
      to: { path: '^src/base/domain/', pathNot: '^src/base/domain/(runtime|text)/' },
    },
    {
      name: 'theory-knows-no-package',
      severity: 'error',
      from: { path: '^src/theory/([^/]+)/' },
      to: { pathNot: '^src/theory/$1/' },
    },
    {
      name: 'client-node-only-in-the-client',
      severity: 'error',
      from: {
        path: '^src/',
        pathNot: '^src/kubernetes/client/|^src/ingestion/prometheus/http-api\\.ts$',
      },
      to: { path: 'node_modules/(@kubernetes/client-node|undici)/' },
    },
    {
      name: 'cel-only-in-expression',
      severity: 'error',
      from: { path: '^src/', pathNot: '^src/control/expression/' },
      to: { path: '(^|/)@bufbuild/(?!re2/)' },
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
    ...STAGES.map((stage, index) => ({
      name: `stage:${stage}`,
      comment: 'values pass one way: detect, diagnose, plan, report, execute',
      severity: 'error',
      from: { path: `^src/control/healing/${stage}/` },
      to: {
        path: '^src/control/healing/',
        pathNot: `^src/control/healing/((${STAGES.slice(0, index + 1).join('|')})/|ports\\.ts$)`,
      },
    })),
    {
      name: 'no-raw-ranking',
      comment: 'the planner, remedies, guards and texts read the decided cause',
      severity: 'error',
      from: {
        path: '^src/(control|cli|console)/',
        pathNot: '^src/control/healing/(diagnose/|report/headline\\.ts$)',
      },
      to: { path: '^src/(base/domain/diagnosis/disturbance\\.ts$|analysis/diagnosis/)' },
    },
    ...DIAGNOSE.map((folder, index) => ({
      name: `order:diagnose/${folder}`,
      severity: 'error',
      from: { path: `^src/control/healing/diagnose/${folder}/` },
      to: {
        path: '^src/control/healing/diagnose/',
        pathNot: `^src/control/healing/diagnose/((${DIAGNOSE.slice(0, index + 1).join('|')})/|model\\.ts$)`,
      },
    })),
    {
      name: 'only-pass-starts-a-step',
      comment: 'diagnose/pass.ts shows the whole order of the diagnosis',
      severity: 'error',
      from: { path: '^src/', pathNot: inDiagnose('pass.ts') },
      to: { path: DIAGNOSIS_STEPS.map(inDiagnose) },
    },
    {
      name: 'only-pass-applies-a-conclusion',
      comment: 'changes/concluded.ts has two steps, and the check `Change` of the table',
      severity: 'error',
      from: { path: '^src/', pathNot: ['pass.ts', 'causes/checks.ts'].map(inDiagnose) },
      to: { path: inDiagnose('changes/concluded.ts') },
    },
    ...Object.entries(DIAGNOSE_FOR_CONTROLLERS).map(([controller, allowed]) => ({
      name: `runs-the-stages:${controller}`,
      comment: 'what else a controller needs of the diagnosis belongs in a stage',
      severity: 'error',
      from: { path: `^src/control/healing/${escaped(controller)}$` },
      to: { path: '^src/control/healing/diagnose/', pathNot: allowed.map(inDiagnose) },
    })),
    {
      name: 'diagnose-never-imports-report',
      comment: 'the report reads the offer of the planner, so it comes after the diagnosis',
      severity: 'error',
      from: { path: '^src/control/healing/diagnose/' },
      to: { path: '^src/control/healing/report/' },
    },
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
