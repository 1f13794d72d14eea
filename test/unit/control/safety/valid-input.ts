// SPDX-License-Identifier: Apache-2.0
/**
 * A complete input that every guard passes, and small changes to it. Each row of a guard's table
 * starts here and changes one thing.
 */

import type { HealingPolicy } from '../../../../src/api/healing-policy.ts';
import { known, unknown } from '../../../../src/base/domain/actions/fact.ts';
import type {
  ActionSummary,
  Plan,
  PodFacts,
  PredictedState,
  WorkloadFacts,
} from '../../../../src/base/domain/actions/healing.ts';
import type { ActionFacts } from '../../../../src/control/healing/execute/action.ts';
import { healingPolicySpecSchema } from '../../../../src/control/registered.ts';
import type { Objection } from '../../../../src/control/safety/gathered-facts.ts';
import type { GuardInput } from '../../../../src/control/safety/guard.ts';
import type { Population } from '../../../../src/control/safety/storm-state.ts';

export const SECOND = 1_000;
export const MINUTE = 60 * SECOND;
export const HOUR = 60 * MINUTE;
/** Now, in every test of guards. */
export const NOW = Date.UTC(2026, 5, 1, 12);
const MIB = 2 ** 20;

export const WORKLOAD = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  namespace: 'shop',
  name: 'web',
  uid: 'workload-1',
} as const;

const POD = { namespace: 'shop', name: 'web-1', uid: 'pod-1' } as const;

/** What a user may write in a spec, nested. */
export type SpecPatch = Readonly<Record<string, unknown>>;

export const policySpec = (patch: SpecPatch = {}) =>
  healingPolicySpecSchema.parse({
    mode: 'Auto',
    targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }],
    triggers: [{ name: 'leak', memoryLeak: {} }],
    actions: [{ name: 'restart', restart: {} }],
    ...patch,
  });

export const policy = (patch: SpecPatch = {}): HealingPolicy => ({
  metadata: {
    name: 'leaks',
    namespace: 'shop',
    uid: 'policy-1',
    resourceVersion: '7',
    generation: 1,
    creationTimestamp: '2026-05-01T00:00:00Z',
  },
  spec: policySpec(patch),
});

export const container: PodFacts['containers'][number] = {
  name: 'app',
  restartCount: 0,
  startedAtMs: NOW - 5 * HOUR,
  memoryLimitBytes: 512 * MIB,
  lastTermination: null,
};

export const pod: PodFacts = {
  ...POD,
  resourceVersion: '42',
  createdAtMs: NOW - 5 * HOUR,
  deleting: false,
  ready: true,
  phase: 'Running',
  labels: { app: 'web', 'pod-template-hash': 'abc' },
  annotations: {},
  nodeName: 'node-1',
  isStatic: false,
  containers: [container],
  templateHash: 'abc',
  controller: { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web-abc', uid: 'set-1' },
  claims: [],
  exclusive: [],
};

export const workload: WorkloadFacts = {
  ref: WORKLOAD,
  resourceVersion: '90',
  desiredReplicas: 3,
  presentReplicas: 3,
  readyReplicas: 3,
  updatedReplicas: 3,
  update: { mode: 'Rolling', partition: 0, revision: '' },
  generation: 4,
  observedGeneration: 4,
  labels: {},
  podLabels: { app: 'web' },
  annotations: {},
  rollout: {
    strategy: 'RollingUpdate',
    maxSurge: '25%',
    maxUnavailable: '25%',
    minReadySeconds: 0,
  },
};

/** What an action is computed from, where nothing is special. */
export const actFacts: ActionFacts<object> = {
  nowMs: NOW,
  target: pod,
  workload,
  peers: [pod],
  params: {},
  history: [],
  container: 'app',
  rawTarget: {
    spec: { containers: [{ name: 'app', resources: { limits: { memory: '256Mi' } } }] },
  },
  surroundings: known({ selecting: [], claims: {} }, NOW, 'test'),
  record: { name: 'web-leaks-1', untilMs: NOW + 10 * MINUTE },
};

export const plan: Plan = {
  policyUid: 'policy-1',
  incident: 'memory-leak-aaaa',
  step: { index: 0, name: 'restart', action: 'restart' },
  target: { pod: POD, workload: WORKLOAD, container: 'app' },
  diagnosis: {
    incident: 'memory-leak-aaaa',
    cause: 'MemoryLeak',
    subject: { pod: POD, workload: WORKLOAD, container: 'app' },
    evidence: {
      detector: 'MemoryLeak',
      trigger: {
        policyUid: 'policy-1',
        policyNamespace: 'shop',
        policyName: 'leaks',
        trigger: 'leak',
      },
      subject: { pod: POD, workload: WORKLOAD, container: 'app' },
      classification: 'leak',
      firing: true,
      quantity: 'container.memory.working_set',
      window: { fromMs: NOW - 2 * HOUR, toMs: NOW - 10 * SECOND },
      newestSampleMs: NOW - 10 * SECOND,
      sampleIntervalMs: 15 * SECOND,
      samples: 480,
      summary: 'working set of app grows by 60 MiB an hour',
      measures: {
        restartCount: 0,
        lower80TimeToOomMs: 10 * MINUTE,
        horizonMs: 30 * MINUTE,
        resolutionMs: 5 * MINUTE,
      },
    },
  },
  live: true,
};

/** A record of a restart that helped, twelve hours ago: outside every default window. */
export const record: ActionSummary = {
  name: 'restart-old',
  policyUid: 'policy-1',
  policyName: 'leaks',
  action: 'restart',
  cause: 'MemoryLeak',
  targetUid: 'pod-0',
  workloadUid: WORKLOAD.uid,
  container: 'app',
  live: true,
  phase: 'Succeeded',
  reason: 'Effective',
  open: false,
  lineageGeneration: 1,
  attempt: 1,
  disrupts: true,
  createdAtMs: NOW - 12 * HOUR,
  actedAtMs: NOW - 12 * HOUR,
  replacedAtMs: NOW - 12 * HOUR + 10 * SECOND,
  finishedAtMs: NOW - 12 * HOUR + 10 * MINUTE,
};

/** The same record, as if it had acted `ageMs` ago. */
export const recordAged = (ageMs: number, patch: Partial<ActionSummary> = {}): ActionSummary => ({
  ...record,
  name: `restart-${ageMs}`,
  createdAtMs: NOW - ageMs,
  actedAtMs: NOW - ageMs,
  finishedAtMs: NOW - ageMs,
  ...patch,
});

/** Growth of 60 MiB an hour, seen by both sources every ten seconds for 90 minutes. */
export const points = Array.from({ length: 540 }, (_, i) => {
  const timeMs = NOW - 90 * MINUTE + i * 10 * SECOND;
  const bytes = (100 + ((timeMs - NOW) / HOUR + 2) * 60) * MIB;
  return { timeMs, independentBytes: bytes, telemetryBytes: bytes };
});

const fact = <T>(value: T) => known(value, NOW, 'test');

/** States of a workload with so many replicas ready in each, the present one first. */
export const states = (ready: readonly number[], desiredReplicas = 3): readonly PredictedState[] =>
  ready.map((count) => ({
    pods: Array.from({ length: count + 1 }, (_, i) => ({ ...pod, ready: i < count })),
    desiredReplicas,
  }));

/** A population whose unhealthy pods have been so for a time. */
export const population = (
  healthy: number,
  total: number,
  ageMs = 0,
  isNodeLost = false,
): Population => ({
  healthy,
  total,
  failed: Array.from({ length: total - healthy }, (_, i) => ({
    text: `pod sick-${i}`,
    sinceMs: NOW - ageMs,
    isNodeLost,
    isFirstStart: false,
  })),
});

/** A policy whose status remembers a storm, by the time since its begin and its end. */
export const afterStorm = (
  base: HealingPolicy,
  beganMs: number,
  endedMs?: number,
): HealingPolicy => {
  const ago = (ms: number): string => new Date(NOW - ms).toISOString();
  const storm = { since: ago(beganMs), ...(endedMs !== undefined && { until: ago(endedMs) }) };
  return { ...base, status: { storm } };
};

/** The complete valid input. */
export const valid: GuardInput = {
  nowMs: NOW,
  plan,
  recordName: null,
  policy: fact(policy()),
  operatorNamespace: 'homeostat-system',
  operatorAnnotations: fact({}),
  operatorMaxMode: 'Auto',
  leadership: fact({ mayWrite: true }),
  namespace: fact({ name: 'shop', labels: {}, annotations: {} }),
  target: fact<PodFacts | null>(pod),
  workload: fact<WorkloadFacts | null>(workload),
  peers: fact([pod]),
  population: fact<Population>({ total: 3, healthy: 3, failed: [] }),
  records: fact([record]),
  corroboration: fact({ quantity: 'container.memory.working_set', points, oomKilledAtMs: null }),
  rivals: fact([]),
  cause: fact(null),
  livelocks: fact([]),
  invariantInputs: fact({
    specs: [],
    nodes: fact([]),
    requests: unknown('not asked for'),
    workload: fact(workload),
    objects: new Map(),
    telemetry: new Map(),
  }),
  predicted: fact(states([3, 2, 3])),
  objection: fact<Objection | null>(null),
  dryRun: fact({ kind: 'accepted' as const }),
};

/** Names of the facts of an input. */
export const FACTS = [
  'policy',
  'leadership',
  'namespace',
  'operatorAnnotations',
  'target',
  'workload',
  'peers',
  'population',
  'records',
  'corroboration',
  'rivals',
  'cause',
  'livelocks',
  'invariantInputs',
  'predicted',
  'objection',
  'dryRun',
] as const;

type FactName = (typeof FACTS)[number];
type Value<K extends FactName> = Extract<GuardInput[K], { kind: 'known' }>['value'];

/** Replaces facts of an input by other values. */
export const having = (
  values: { readonly [K in FactName]?: Value<K> },
  base: GuardInput = valid,
): GuardInput => ({
  ...base,
  ...Object.fromEntries(Object.entries(values).map(([name, value]) => [name, fact(value)])),
});

/** Makes a fact of an input unknown. */
export const missing = (name: FactName, base: GuardInput = valid): GuardInput => ({
  ...base,
  [name]: unknown(`${name} could not be read: connection refused`),
});

/** The same input for a simulated plan. */
export const simulated = (base: GuardInput = valid): GuardInput => ({
  ...base,
  plan: { ...base.plan, live: false },
});
