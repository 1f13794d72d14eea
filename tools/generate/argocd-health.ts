// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from 'node:fs';
import { stringify } from 'yaml';
import { API_VERSION, GROUP } from '../../src/api/scalars.ts';
import type { Generator } from './generator.ts';
import { registeredKinds } from './registered.ts';

const SOURCE = 'Generated from tools/generate/argocd-health.lua by `npm run gen`; do not edit.';

const script = (): string => readFileSync(new URL('argocd-health.lua', import.meta.url), 'utf8');
const appliedKinds = () =>
  registeredKinds().flatMap(({ kind, isApplied }) => (isApplied ? kind : []));
const yaml = (value: unknown): string =>
  stringify(value, { lineWidth: 0, aliasDuplicateObjects: false });

const condition = (type: string, status: string, reason: string, message: string) => ({
  type,
  status,
  reason,
  message,
  lastTransitionTime: '2026-06-01T12:00:00Z',
});

const seen = (...conditions: readonly object[]) => ({ observedGeneration: 1, conditions });

/** A test case: its name, the expected health and message, the object's status, and additions to its spec. */
type Case = readonly [name: string, health: string, message: string, status: object, spec?: object];

const NEW: Case = [
  'new',
  'Progressing',
  'Waiting for the Homeostat operator',
  { observedGeneration: 0 },
];

const stalled = (reason: string, message: string): Case => [
  'stalled',
  'Degraded',
  message,
  seen(condition('Ready', 'False', reason, message), condition('Stalled', 'True', reason, message)),
];

const WATCHING = 'mode DryRun, 1 workloads, 3 pods';
const PAUSED = seen(
  condition('Ready', 'True', 'Paused', WATCHING),
  condition('Paused', 'True', 'Requested', 'on-call'),
);
const POLICY_CASES: readonly Case[] = [
  NEW,
  ['ready', 'Healthy', WATCHING, seen(condition('Ready', 'True', 'Watching', WATCHING))],
  ['paused', 'Healthy', 'Paused: on-call', PAUSED],
  ['suspended', 'Suspended', 'spec.suspend is true', PAUSED, { suspend: true }],
  stalled('RBACDenied', 'may not patch deployments.apps'),
];
const POLICY = {
  targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }],
  triggers: [{ name: 'leak', memoryLeak: {} }],
  actions: [{ name: 'restart', restart: {} }],
};

const VIOLATION = 'Deployment/web: 1 pod is Ready';
const VIOLATED = seen(
  condition('Holds', 'False', 'Violated', VIOLATION),
  condition('Ready', 'True', 'Watching', 'the spec is valid'),
);

const TESTS: Readonly<Record<string, readonly [spec: object, cases: readonly Case[]]>> = {
  ClusterHealingPolicy: [{ ...POLICY, namespaceSelector: {} }, POLICY_CASES],
  HealingPolicy: [POLICY, POLICY_CASES],
  InvariantSpec: [
    { target: { kind: 'Deployment', resourceName: 'web' }, noSingleNode: {} },
    [
      NEW,
      ['violated', 'Healthy', VIOLATION, VIOLATED],
      stalled('Invalid', 'the rule does not compile'),
    ],
  ],
  HealingApproval: [
    { actionRef: { name: 'web', uid: 'uid' }, decision: 'Approve', approver: 'on-call' },
    [
      NEW,
      ['counted', 'Healthy', 'Counted', { result: 'Counted' }],
      ['ignored', 'Degraded', 'already decided', { result: 'Ignored', message: 'already decided' }],
    ],
  ],
};

const filesOf = (kind: string): readonly (readonly [string, string])[] => {
  const [spec, cases] = TESTS[kind] ?? [];
  if (cases === undefined) throw new Error(`${kind} has no test cases for its health check`);
  const tests = cases.map(([name, status, message]) => ({
    healthStatus: { status, message },
    inputPath: `testdata/${name}.yaml`,
  }));
  return [
    [`${kind}/health.lua`, `-- ${SOURCE}\n${script()}`],
    [`${kind}/health_test.yaml`, yaml({ tests })],
    ...cases.map(([name, , , status, more]) => {
      const metadata = { name, generation: 1 };
      const object = {
        apiVersion: API_VERSION,
        kind,
        metadata,
        spec: { ...spec, ...more },
        status,
      };
      return [`${kind}/testdata/${name}.yaml`, yaml(object)] as const;
    }),
  ];
};

/** Generates the health checks in the layout of Argo CD's own repository, with their test cases. */
export const argoCdHealth: Generator = {
  id: 'argocd-health',
  folder: `integrations/argocd/resource_customizations/${GROUP}`,
  suffix: '.lua',
  files: () => new Map(appliedKinds().flatMap(filesOf)),
};

/** Generates the same as a patch for `argocd-cm`. */
export const argoCdSettings: Generator = {
  id: 'argocd-settings',
  folder: 'examples/argocd',
  suffix: 'health-checks.yaml',
  files: () => {
    const keys = appliedKinds().map((kind) => `resource.customizations.health.${GROUP}_${kind}`);
    const data = Object.fromEntries(keys.map((key) => [key, script()]));
    const header = [
      "Health checks for Homeostat's kinds. This is a patch: `kubectl apply` would remove your other settings.",
      '  kubectl patch configmap argocd-cm -n argocd --patch-file health-checks.yaml',
      SOURCE,
    ];
    const patch = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'argocd-cm' }, data };
    return new Map([
      ['health-checks.yaml', header.map((line) => `# ${line}\n`).join('') + yaml(patch)],
    ]);
  },
};
