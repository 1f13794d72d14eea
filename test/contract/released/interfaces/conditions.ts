// SPDX-License-Identifier: Apache-2.0
/**
 * Lists the status of each condition for each reason, by running the code that computes statuses on one input for each of
 * its branches. Inputs have only the fields that conditions depend on.
 */
import { PHASES } from '../../../../src/api/healing-action.ts';
import { quorumGroupStatusSchema } from '../../../../src/api/quorum-group.ts';
import { groupConditions } from '../../../../src/api/quorum-group-conditions.ts';
import { holdConditions } from '../../../../src/api/replica-hold-conditions.ts';
import type { Condition } from '../../../../src/api/scalars.ts';
import { QUORUM_VERDICTS } from '../../../../src/base/domain/reasons/controllers.ts';
import {
  COVERAGE_SIGNALS,
  COVERAGE_STATES,
} from '../../../../src/base/domain/telemetry/coverage.ts';
import { conditionsFor } from '../../../../src/control/healing/execute/protocol/conditions.ts';
import {
  fixCondition,
  parentCondition,
} from '../../../../src/control/healing/suspension/unlisted-sources.ts';
import { quorumCondition } from '../../../../src/control/quorum/condition.ts';
import { clusterPolicyStatus } from '../../../../src/control/status/cluster-policy-status.ts';
import { invariantStatus } from '../../../../src/control/status/invariant-status.ts';
import { policyStatus } from '../../../../src/control/status/policy-status.ts';
import { conditionOf as supportOf } from '../../../../src/control/status/server-features.ts';
import { shardPolicyStatus } from '../../../../src/control/status/shard-policy-status.ts';
import { coverageStatus } from '../../../../src/control/status/telemetry-coverage.ts';
import { Verifications } from '../../../../src/control/status/verifications.ts';
import { conditionOf as verifiedOf } from '../../../../src/control/verify/condition.ts';
import { withoutLeader } from '../../../../src/operator/manager/leader-events.ts';
import { SPEC } from '../../../unit/control/healing/execute/protocol/records.ts';
import {
  MINUTE,
  NOW,
  policy,
  population,
  recordAged,
  WORKLOAD,
  workload,
} from '../../../unit/control/safety/valid-input.ts';
import { placeOf, UpgradedWorld } from '../upgraded-world.ts';

type Written = readonly [subject: string, conditions: readonly Condition[] | undefined];

/** Stands for a reason that a condition copies from elsewhere, such as that of a refusal. */
const COPIED = '<copied>';
const TIME = new Date(NOW).toISOString();
const base = policy();
const { metadata } = base;
const partial = (input: unknown): never => input as never;

/** Every combination of one choice from each list, merged. */
const combinations = (...lists: readonly (readonly object[])[]): readonly object[] =>
  lists.reduce((all, list) => all.flatMap((a) => list.map((b) => ({ ...a, ...b }))), [{}]);

const withSpec = (spec: object) => ({ policy: { ...base, spec: { ...base.spec, ...spec } } });
const decision = (evidence: object, refusal: object | null = null) => ({
  decisions: [
    { evidence: { trigger: {}, subject: { pod: {} }, ...evidence }, refusal, action: null },
  ],
});
const failures = (ageMs: number) => ({
  records: Array.from({ length: base.spec.safety.breaker.failures }, () =>
    recordAged(ageMs, { phase: 'Failed', finishedAtMs: NOW - ageMs, policyUid: metadata.uid }),
  ),
});
const covered = (state: string) => {
  const signals = Object.fromEntries(COVERAGE_SIGNALS.map((signal) => [signal, { state }]));
  return coverageStatus([WORKLOAD], new Map([[WORKLOAD.uid, partial({ signals })]]));
};
const scaled = (...statuses: readonly object[]) => ({
  ...withSpec({ actions: [{ name: 'scale', autoscale: {} }] }),
  scaled: statuses.map((status) => ({ target: WORKLOAD, status })),
});
const group = (finding: object, record: object = {}) => ({
  claim: { workload },
  view: { course: { finding } },
  record: { failure: null, ...record },
});
const verified = (
  findings: readonly object[],
  workloads: readonly object[] = [],
  unchecked: readonly object[] = [],
) => {
  const id = { kind: 'HealingPolicy', namespace: 'shop', name: 'web' };
  const common = { policies: [id], level: 'warning', workload: id, object: id, notExplored: [] };
  const own = (each: object) => ({ ...common, ...each });
  const report = {
    findings: findings.map(own),
    workloads: workloads.map(own),
    unchecked: unchecked.map(own),
  };
  return { verified: verifiedOf(partial(report), partial({ id, raw: base }), 'shop') };
};

const policyInputs = (): readonly object[] => [
  {},
  withSpec({ suspend: true }),
  withSpec({ pauseRequests: ['alice'] }),
  { freezes: ['frozen'] },
  { overLimit: 'too many' },
  withSpec({ actions: [{ name: 'step', action: { type: 'NoSuchAction' } }] }),
  { denials: ['pods'] },
  ...['DryRun', 'Auto'].map((effectiveMode) => ({ deniedToAct: ['patch'], effectiveMode })),
  { rivals: ['other'] },
  { stores: ['StatefulSet db'] },
  ...[false, true].map((isRequired) => ({ gitFix: fixCondition(['not listed'], isRequired) })),
  { gitParent: parentCondition(['no rule']) },
  { targets: { pods: 0, healthy: 0 } },
  ...[false, true].map((isFirstStart) => ({
    targets: { pods: 10, healthy: 0 },
    failed: population(0, 10).failed.map((each) => ({ ...each, isFirstStart })),
  })),
  ...[1, 15, 31, 61, 121].map((minutes) => failures(minutes * MINUTE)),
  { failures: new Map([['leak', 'it throws']]) },
  decision({ classification: 'unknown' }),
  decision({ symptom: { ignoredAlerts: [{ name: 'Stuck', why: 'names no workload' }] } }),
  decision({ firing: true }, { reason: COPIED }),
  ...COVERAGE_STATES.map((state) => ({ telemetry: covered(state) })),
  { exceededShares: [{ namespace: 'shop', table: 'series' }] },
  ...['following', 'pairing'].map((spanLimit) => ({ telemetry: covered('Present'), spanLimit })),
  scaled(),
  scaled({ phase: 'Watching', demand: {} }),
  scaled({ phase: 'Blocked', reason: COPIED }),
  ...[
    [],
    ...Object.keys(QUORUM_VERDICTS).map((verdict) => [group({ verdict })]),
    [group({ verdict: 'Unknown', isOnlyMismatch: true })],
    [group({ verdict: 'Unknown' }, { failure: 'unreadable' })],
    [group({ verdict: 'Crashed' }, { status: { reason: COPIED } })],
  ].map((watchers) => ({ groups: quorumCondition(partial(watchers)) })),
  ...[{ kind: 'unknown', missing: '' }, { value: new Set() }, { value: new Set(['resize']) }].map(
    (served) => ({ support: supportOf(partial([{ resource: 'resize' }]), partial(served)) }),
  ),
  { verified: new Verifications(partial({}), partial({}), partial({})).conditionFor(base) },
  verified([]),
  verified([], [{ verdict: 'Holds' }]),
  verified([], [{ verdict: 'Holds' }], [{}]),
  verified([], [{ verdict: 'Inconclusive' }]),
  verified([{ rule: 'NoReadinessProbe' }]),
  verified([{ rule: 'Violation' }]),
];

const policies = (): readonly Written[] => {
  const common = { policy: base, effectiveMode: 'Auto', nowMs: NOW } as const;
  const quiet = {
    ...common,
    targets: { workloads: 1, pods: 3, healthy: 3 },
    failed: [],
    freezes: [],
    decisions: [],
    records: [],
    rivals: [],
    denials: [],
    failures: new Map(),
    telemetry: covered('Unknown'),
  };
  const statuses = [
    ...policyInputs().map((input) => policyStatus(partial({ ...quiet, ...input }))),
    withoutLeader({}, { message: '', generation: 1, nowMs: NOW }),
  ];
  const clusterInputs = [
    [],
    ...statuses.map((status) => [{ namespace: 'shop', status, overridden: [] }]),
    [{ namespace: 'shop', status: statuses[0], overridden: ['web'] }],
  ].map((namespaceStatuses) => partial({ ...common, namespaceStatuses }));
  const ofCluster = clusterInputs.flatMap((input) => [
    clusterPolicyStatus(input),
    ...[['a'], ['a', 'b']].map((all) => shardPolicyStatus(input, { name: 'a', all })),
  ]);
  return [
    ...statuses.map(({ conditions }): Written => ['HealingPolicy', conditions]),
    ...ofCluster.map(({ conditions }): Written => ['ClusterHealingPolicy', conditions]),
  ];
};

/** The phase decides the status, and most reasons are copied from `status.reason`. */
const actions = (): readonly Written[] =>
  PHASES.flatMap((phase) =>
    combinations(
      [{}, { admittedAt: TIME }, { admittedAt: TIME, actedAt: TIME }],
      [{}, { finishedAt: TIME }],
    ).map((times): Written => {
      const status = { phase, reason: COPIED, ...times };
      const record = { metadata, spec: { ...SPEC, mode: 'Approve' }, status };
      return [`HealingAction(${phase})`, conditionsFor(partial(record))];
    }),
  );

const APPROVALS = [{}, { approval: {} }, { approval: { decision: 'Approve' } }];

const holds = (): readonly Written[] =>
  combinations(
    [{ phase: 'Watching', demand: {} }, { phase: 'Watching' }, { phase: 'Blocked' }],
    [
      { reason: COPIED, message: '' },
      { reason: 'Idle', message: '' },
    ],
    [{}, { held: {} }],
    APPROVALS,
  ).map((status) => ['ReplicaHold', holdConditions({ metadata }, partial(status), NOW)]);

const groups = (): readonly Written[] =>
  combinations(
    Object.keys(QUORUM_VERDICTS).map((verdict) => ({ verdict, summary: '', reason: COPIED })),
    quorumGroupStatusSchema.shape.phase.options.map((phase) => ({ phase })),
    ['True', 'False', 'Unknown'].map((status) => ({
      writable: { status, message: '' },
      failoverReady: { status, message: '' },
    })),
    APPROVALS,
  ).map((status) => ['QuorumGroup', groupConditions({ metadata }, partial(status), NOW)]);

const invariants = (): readonly Written[] =>
  [
    {},
    { fault: 'invalid' },
    ...[
      ...['True', 'False', 'Unknown'].map((verdict) => ({ verdict })),
      { verdict: 'Unknown', limit: 'total' },
      { verdict: 'Unknown', isObserving: true },
    ].map((result) => ({ evaluations: [{ workload, result }] })),
  ].map((input) => {
    const seen = partial({ evaluations: [], excepted: [], fault: null, ...input });
    const invariant = partial({ metadata, spec: { target: {} } });
    return ['InvariantSpec', invariantStatus(invariant, seen, NOW).conditions];
  });

/** Conditions that have no pure function: the whole operator writes them. */
const writtenByOperator = async (): Promise<readonly Written[]> => {
  const world = new UpgradedWorld('restart-approval');
  const addCopy = (kind: string, name: string, spec: object) => {
    const { status: _, ...stored } = world.before(kind);
    const copy = { metadata: { name, namespace: stored.metadata.namespace ?? '' } };
    world.server.put(placeOf(stored), { ...stored, ...copy, spec: { ...stored.spec, ...spec } });
  };
  addCopy('HealingPolicy', 'invalid', { mode: 'NoSuchMode' });
  addCopy('HealingPolicy', 'paused', { suspend: true });
  addCopy('HealingApproval', 'ignored', { actionRef: { name: 'gone', uid: 'gone' } });
  world.leakingUid = world.before('HealingAction').spec.target.uid;
  await world.run(45);
  world.operator.stop();
  return ['HealingPolicy', 'HealingApproval'].flatMap((kind) =>
    world.all(kind).map(({ status }): Written => {
      const conditions: readonly Condition[] = status?.conditions ?? [];
      return [kind, conditions.filter(({ type }) => type === 'Ready' || type === 'Stalled')];
    }),
  );
};

/** Each as `KIND TYPE REASON: STATUS`. All statuses of a reason are on one line, so that a second one is a change. */
export const conditionEntries = async (): Promise<readonly string[]> => {
  const rows = [policies(), actions(), holds(), groups(), invariants(), await writtenByOperator()]
    .flat()
    .flatMap(([subject, conditions = []]) =>
      conditions.map(({ type, reason, status }) => ({
        key: `${subject} ${type} ${reason}`,
        status,
      })),
    );
  return [...Map.groupBy(rows, ({ key }) => key)].map(
    ([key, same]) =>
      `${key}: ${[...new Set(same.map(({ status }) => status))].sort().join(' or ')}`,
  );
};
