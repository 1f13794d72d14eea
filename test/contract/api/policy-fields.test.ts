// SPDX-License-Identifier: Apache-2.0
// No field of a HealingPolicy is declared only: for each there is a story that ends differently when
// the field has another value. A field that the operator ignores makes its row fail; a field without
// a row fails the test at the end.

import { describe, expect, it } from 'vitest';
import { DETECTORS } from '../../../src/analysis/registry.ts';
import { fieldOf } from '../../../src/api/choice.ts';
import { structuralSchema } from '../../../src/api/crd-schema.ts';
import { actionOf, type HealingPolicy } from '../../../src/api/healing-policy.ts';
import type { ActionSummary } from '../../../src/base/domain/actions/healing.ts';
import { raiseLimit } from '../../../src/control/healing/actions/raise-limit/action.ts';
import { unboundedResize } from '../../../src/control/healing/actions/resize/action.ts';
import { restart } from '../../../src/control/healing/actions/restart/action.ts';
import { rollback } from '../../../src/control/healing/actions/undo/rollback/action.ts';
import { plansFor } from '../../../src/control/healing/plan/planner.ts';
import { healingPolicySpecSchema, registered } from '../../../src/control/registered.ts';
import { highestBudgetUsage } from '../../../src/control/safety/budget-usage.ts';
import { maintenanceWindow } from '../../../src/control/safety/guards/maintenance-window.ts';
import { sameTarget } from '../../../src/control/safety/guards/same-target.ts';
import { fieldRows } from '../../../tools/generate/schema-rows.ts';
import {
  asRollout,
  exiting,
  objectionTo,
  released,
} from '../../unit/control/healing/actions/undo/rollback/released.ts';
import { askedText } from '../../unit/control/healing/actions/why-ask.ts';
import {
  actFacts,
  afterStorm,
  container,
  HOUR,
  having,
  MINUTE,
  NOW,
  plan,
  pod,
  policy,
  population,
  recordAged,
  SECOND,
  type SpecPatch,
  valid,
  workload,
} from '../../unit/control/safety/valid-input.ts';
import {
  detectorMeasures,
  detectorSays,
  expiring,
  guardsSay,
  plannedFor,
  settlingFor,
  verifyingFor,
  waitingFor,
} from './policy-stories.ts';

/** One field: two policies that differ in nothing else, and a story that ends differently. */
interface Row {
  readonly field: string;
  readonly one: SpecPatch;
  readonly other: SpecPatch;
  readonly ends: (policy: HealingPolicy) => unknown;
}

const web = { name: 'web', kind: 'Deployment', resourceName: 'web' };
const labelled = having({ workload: { ...workload, labels: { tier: 'front' } } });
const target = (field: string, one: SpecPatch, other: SpecPatch, input = labelled): Row => ({
  field: `targets[].${field}`,
  one: { targets: [{ ...web, ...one }] },
  other: { targets: [{ ...web, ...other }] },
  ends: (each) => guardsSay(each, input),
});
const selecting = (field: string, one: SpecPatch, other: SpecPatch): Row =>
  target(
    `selector.${field}`,
    { resourceName: undefined, selector: one },
    { resourceName: undefined, selector: other },
  );
const expression = (field: string, patch: SpecPatch): Row => {
  const front = { key: 'tier', operator: 'In', values: ['front'] };
  return selecting(
    `matchExpressions[].${field}`,
    { matchExpressions: [front] },
    { matchExpressions: [{ ...front, ...patch }] },
  );
};

/** A parameter of the leak detector, in both forms. */
const leakParams = (name: string, one: unknown, other: unknown, ends: Row['ends']): Row[] => {
  const short = (value: unknown) => ({ memoryLeak: { [name]: value } });
  const released = (value: unknown) => ({
    detector: { type: 'MemoryLeak', params: { [name]: value } },
  });
  const row = (field: string, trigger: typeof short | typeof released): Row => ({
    field: `triggers[].${field}.${name}`,
    one: { triggers: [{ name: 'leak', ...trigger(one) }] },
    other: { triggers: [{ name: 'leak', ...trigger(other) }] },
    ends,
  });
  return [row('memoryLeak', short), row('detector.params', released)];
};
const plans = (each: HealingPolicy): number =>
  plansFor([restart], { nowMs: NOW, policy: each, mode: 'Auto', diagnoses: [plan.diagnosis] })
    .length;

const action = (field: string, one: SpecPatch, other: SpecPatch, ends: Row['ends']): Row => ({
  field: `actions[].${field}`,
  one: { actions: [{ name: 'restart', restart: {}, ...one }] },
  other: { actions: [{ name: 'restart', restart: {}, ...other }] },
  ends,
});

type Story = (each: HealingPolicy) => unknown;
/** What the guards say when these records lie in the namespace. */
const after =
  (...records: readonly ActionSummary[]): Story =>
  (each) =>
    guardsSay(each, having({ records }));
const safety = (path: string, one: unknown, other: unknown, ends: Story): Row => {
  const [group, name] = path.split('.') as [string, string | undefined];
  const patch = (value: unknown) => ({
    safety: { [group]: name === undefined ? value : { [name]: value } },
  });
  return { field: `safety.${path}`, one: patch(one), other: patch(other), ends };
};
const budget = (field: string, one: SpecPatch, other: SpecPatch, ends: Story): Row => {
  const only = { name: 'one', max: 1, scope: 'Namespace' };
  const patch = (change: SpecPatch) => ({ safety: { budgets: [{ ...only, ...change }] } });
  return { field: `safety.budgets[].${field}`, one: patch(one), other: patch(other), ends };
};

/** It is noon on a Monday. */
const windowOf = (
  field: string,
  one: SpecPatch,
  other: SpecPatch,
  ends: Story = guardsSay,
): Row => {
  const day = { name: 'day', kind: 'deny', schedule: '0 8 * * *', duration: '8h' };
  const patch = (change: SpecPatch) => ({ windows: [{ ...day, ...change }] });
  return { field: `windows[].${field}`, one: patch(one), other: patch(other), ends };
};

const elsewhere = { policyUid: 'policy-2', workloadUid: 'workload-2' };
const failures = [20, 30, 40].map((minutes) => recordAged(minutes * MINUTE, { phase: 'Failed' }));
/** A replacement of the third generation that leaks again. */
const thirdAgain: Story = (each) =>
  guardsSay(
    each,
    having({
      target: {
        ...pod,
        createdAtMs: NOW - 3 * HOUR,
        containers: [{ ...container, startedAtMs: NOW - 3 * HOUR }],
      },
      records: [recordAged(4 * HOUR, { lineageGeneration: 3 })],
    }),
  );
const verify = (name: string, one: unknown, other: unknown, ends: Story): Row => ({
  field: `verify.${name}`,
  one: { verify: { [name]: one } },
  other: { verify: { [name]: other } },
  ends,
});
const history = (name: string, one: unknown, other: unknown, ends: Story): Row => ({
  field: `history.${name}`,
  one: { history: { [name]: one } },
  other: { history: { [name]: other } },
  ends,
});
const DAY = 24 * HOUR;
const NONE = { perTarget: '0s', perAction: '0s' };

const ROWS: readonly Row[] = [
  { field: 'mode', one: { mode: 'Auto' }, other: { mode: 'DryRun' }, ends: guardsSay },
  { field: 'suspend', one: { suspend: false }, other: { suspend: true }, ends: guardsSay },
  {
    field: 'pauseRequests',
    one: { pauseRequests: [] },
    other: { pauseRequests: ['ops'] },
    ends: guardsSay,
  },
  {
    field: 'priority',
    one: { priority: 1 },
    other: { priority: 0 },
    ends: (each) =>
      guardsSay(each, having({ rivals: [{ name: 'other', uid: 'policy-2', priority: 0 }] })),
  },
  // Which workloads and containers.
  {
    field: 'targets[].name',
    one: { targets: [{ ...web, name: 'one', containers: ['sidecar'] }] },
    other: { targets: [{ ...web, name: 'two', containers: ['sidecar'] }] },
    // A name is for people: it stands in the sentence that says which target left the container out.
    ends: (each) => sameTarget.check(having({ policy: each })),
  },
  target(
    'apiVersion',
    {},
    // The schema takes no other; the row shows that the field is compared and not the kind alone.
    { apiVersion: 'example.com/v1' },
  ),
  target('kind', {}, { kind: 'StatefulSet' }),
  target('resourceName', {}, { resourceName: 'other' }),
  selecting('matchLabels', { matchLabels: { tier: 'front' } }, { matchLabels: { tier: 'back' } }),
  expression('key', { key: 'stage' }),
  expression('operator', { operator: 'NotIn' }),
  expression('values', { values: ['back'] }),
  target(
    'exclude.names',
    { resourceName: undefined, selector: {}, exclude: { names: ['other'] } },
    { resourceName: undefined, selector: {}, exclude: { names: ['web'] } },
  ),
  target('containers', { containers: ['app'] }, { containers: ['sidecar'] }),
  // What triggers.
  {
    field: 'triggers[].name',
    one: {},
    other: { triggers: [{ name: 'other', memoryLeak: {} }] },
    ends: plans,
  },
  {
    field: 'triggers[].detector.type',
    one: {},
    // The schema takes one value only; the row shows that a finding of another detector is ignored.
    other: { triggers: [{ name: 'leak', detector: { type: 'Other' } }] },
    ends: plans,
  },
  ...leakParams('horizon', '30m', '9m', detectorMeasures('horizonMs')),
  ...leakParams('resolution', '5m', '1m', detectorMeasures('resolutionMs')),
  ...leakParams('minSlopeBytesPerHour', 0, 2 ** 40, detectorSays),
  // What is done.
  action('name', {}, { name: 'other' }, guardsSay),
  action('timeout', { timeout: '10m' }, { timeout: '20m' }, (each) =>
    plannedFor(each, 11 * MINUTE),
  ),
  action('restart.order', {}, { restart: { order: 'EvictFirst' } }, (each) =>
    restart.resolve?.({ ...actFacts, params: actionOf(each.spec.actions[0]!).params ?? {} }, null),
  ),
  action('restart.stateful', {}, { restart: { stateful: 'Allow' } }, (each) =>
    askedText(restart, {
      ...actFacts,
      params: {},
      target: { ...actFacts.target, writableVolume: 'data' },
      policyParams: actionOf(each.spec.actions[0]!).params,
    }),
  ),
  ...Object.entries({
    byPercent: 10,
    maxMemory: '300Mi',
    maxCpu: '2',
    resource: 'cpu',
    method: 'Template',
  }).map(
    ([name, value]): Row => ({
      field: `actions[].raiseLimit.${name}`,
      one: { actions: [{ name: 'more', raiseLimit: {} }] },
      other: { actions: [{ name: 'more', raiseLimit: { [name]: value } }] },
      ends: (each) =>
        ['Memory', 'Cpu'].map((suspicion) =>
          raiseLimit.intents({
            ...actFacts,
            rawTarget: {
              spec: {
                containers: [{ name: 'app', resources: { limits: { memory: '256Mi', cpu: '1' } } }],
              },
            },
            trial: { measure: 'Survival', minSeconds: 60, suspicion },
            params: actionOf(each.spec.actions[0]!).params ?? {},
          }),
        ),
    }),
  ),
  ...Object.entries({ byPercent: 10, maxMemory: '300Mi' }).map(
    ([name, value]): Row => ({
      field: `actions[].resize.${name}`,
      one: { actions: [{ name: 'resize', resize: {} }] },
      other: { actions: [{ name: 'resize', resize: { [name]: value } }] },
      ends: (each) =>
        unboundedResize.intents({
          ...actFacts,
          params: actionOf(each.spec.actions[0]!).params ?? {},
        }),
    }),
  ),
  ...Object.entries({ within: '1s', git: 'Override', startupGrace: '1s' }).map(
    ([name, value]): Row => ({
      field: `actions[].rollback.${name}`,
      one: { actions: [{ name: 'back', rollback: {} }] },
      other: { actions: [{ name: 'back', rollback: { [name]: value } }] },
      ends: (each) =>
        objectionTo({
          ...(name === 'startupGrace' ? exiting() : released({ manager: 'argocd-controller' })),
          params: actionOf(each.spec.actions[0]!).params ?? {},
        }),
    }),
  ),
  ...[restart, rollback].map(
    (taken): Row => ({
      field: `actions[].${taken.id}.argoRollouts`,
      one: { actions: [{ name: 'step', [taken.id]: {} }] },
      other: { actions: [{ name: 'step', [taken.id]: { argoRollouts: 'Allow' } }] },
      ends: (each) =>
        askedText(taken, { ...asRollout(), policyParams: actionOf(each.spec.actions[0]!).params }),
    }),
  ),
  ...(
    [
      [restart, 'criticalDaemonSets'],
      [rollback, 'criticalDaemonSets'],
      [rollback, 'unreadConfigMaps'],
    ] as const
  ).map(
    ([taken, name]): Row => ({
      field: `actions[].${taken.id}.${name}`,
      one: { actions: [{ name: 'step', [taken.id]: {} }] },
      other: { actions: [{ name: 'step', [taken.id]: { [name]: 'Allow' } }] },
      ends: (each) =>
        askedText(taken, {
          ...released(),
          params: {},
          workload: { ...workload, ref: { ...workload.ref, kind: 'DaemonSet' } },
          rawTarget: { spec: { priorityClassName: 'system-node-critical' } },
          configMapReads: [{ name: 'settings', readMs: null }],
          policyParams: actionOf(each.spec.actions[0]!).params,
        }),
    }),
  ),
  action('settle', { settle: '2m' }, { settle: '5m' }, (each) => settlingFor(each, 3 * MINUTE)),
  {
    field: 'approval.timeout',
    one: { mode: 'Approve', approval: { timeout: '24h' } },
    other: { mode: 'Approve', approval: { timeout: '1h' } },
    ends: (each) => waitingFor(each, 2 * HOUR),
  },
  // When.
  windowOf('name', {}, { name: 'sale' }, (each) =>
    // A name is for people: the refusal says which window it is.
    maintenanceWindow.check(having({ policy: each })),
  ),
  windowOf('kind', {}, { kind: 'allow' }),
  windowOf('schedule', {}, { schedule: '0 14 * * *' }),
  windowOf('duration', {}, { duration: '1h' }),
  windowOf('timeZone', {}, { timeZone: 'Asia/Tokyo' }),
  // The schema takes no name of an action that is not there.
  windowOf('actions', { actions: ['restart'] }, { actions: ['other'] }),
  // How far that may go.
  safety('maxConcurrent', 1, 2, (each) =>
    guardsSay(
      { ...each, spec: { ...each.spec, safety: { ...each.spec.safety, cooldown: NONE } } },
      having({
        records: [recordAged(HOUR, { workloadUid: 'other', phase: 'Settling', open: true })],
      }),
    ),
  ),
  safety('minHealthy', '51%', 3, guardsSay),
  safety('storm.unhealthyAbove', '40%', '60%', (each) =>
    guardsSay(each, having({ population: population(5, 10) })),
  ),
  safety('storm.cooldown', '5m', '3m', (each) =>
    guardsSay(afterStorm(each, 5 * MINUTE, 4 * MINUTE), valid),
  ),
  budget('name', {}, { name: 'two' }, (each) =>
    // A name is for people: the status says which budget is used how far.
    each.spec.safety.budgets?.map((one) => highestBudgetUsage(one, [], 'policy-1', NOW)),
  ),
  budget('max', { max: 1 }, { max: 2 }, after(recordAged(30 * MINUTE))),
  budget('window', { window: '1h' }, { window: '20m' }, after(recordAged(30 * MINUTE))),
  budget('scope', {}, { scope: 'Policy' }, after(recordAged(30 * MINUTE, elsewhere))),
  safety('cooldown.perTarget', '10m', '30m', after(recordAged(20 * MINUTE))),
  safety(
    'cooldown.perAction',
    '5m',
    '30m',
    after(recordAged(20 * MINUTE, { workloadUid: 'workload-2' })),
  ),
  safety('breaker.failures', 3, 4, after(...failures)),
  safety('breaker.window', '4h', '15m', after(...failures)),
  safety('breaker.openFor', '1h', '10m', after(...failures)),
  safety('recurrence.max', 3, 4, thirdAgain),
  safety('recurrence.window', '6h', '3h', thirdAgain),
  // How it is proven that it helped.
  verify('initialDelay', '30s', '5m', (each) => verifyingFor(each, 12 * MINUTE, 9)),
  verify('window', '10m', '20m', (each) => verifyingFor(each, 12 * MINUTE, 9)),
  verify('interval', '15s', '60s', (each) => verifyingFor(each, 5 * MINUTE, 9)),
  verify('minSamples', 5, 10, (each) => verifyingFor(each, 12 * MINUTE, 9)),
  // How much is kept.
  history('successfulActionsLimit', 1, 2, (each) =>
    expiring(each, [
      ['Succeeded', DAY],
      ['Succeeded', 2 * DAY],
    ]),
  ),
  history('failedActionsLimit', 1, 2, (each) =>
    expiring(each, [
      ['Failed', DAY],
      ['Failed', 2 * DAY],
    ]),
  ),
  action('mode', {}, { mode: 'Approve' }, (each) => guardsSay(each, labelled)),
  history('ttl', '168h', '24h', (each) => expiring(each, [['Succeeded', 2 * DAY]])),
];

/** The policy of a row: what the schema takes is parsed by it, the rest is put in as it stands. */
const policyOf = (patch: SpecPatch): HealingPolicy => {
  try {
    return policy(patch);
  } catch {
    const base = policy();
    return { ...base, spec: { ...base.spec, ...patch } as HealingPolicy['spec'] };
  }
};

describe('every field of a HealingPolicy changes what happens', () => {
  it.each(ROWS)('$field', ({ one, other, ends }) => {
    const [first, second] = [ends(policyOf(one)), ends(policyOf(other))];
    expect(second).not.toEqual(first);
  });

  it('and has a row above', () => {
    const all = fieldRows(structuralSchema(healingPolicySpecSchema, 'spec'), 'spec').map(
      ({ path }) => path.replace(/^spec\./, ''),
    );
    // A leaf: nothing lies below it.
    const leaves = all.filter(
      (path) => !all.some((each) => each.startsWith(`${path}.`) || each.startsWith(`${path}[]`)),
    );
    expect(leaves.length).toBeGreaterThan(35);
    // Those of detectors of workloads have theirs in ../symptoms.test.ts.
    const symptoms = DETECTORS.filter((each) => each.evaluatesWorkloads).map(({ id }) =>
      fieldOf(id),
    );
    const told = ROWS.map(({ field }) => field);
    // Those of `autoscale` have theirs in ../scaling/fields.test.ts, those of a quorum in ../quorum and ../replication,
    // those for GitOps in ../gitops, those of `unavailable` in ../loop/outages.test.ts,
    // those of rules in ../loop/rule*.test.ts,
    // those of `revert` in ../loop/revert.test.ts, `afterHook` in ../loop/hooks.test.ts, `afterMigration` in the unit tests of `rollback`, and `metricsServerOnly` in ../loop/no-telemetry.test.ts.
    expect(
      leaves
        .filter((path) => !symptoms.includes(path.split('.')[1] ?? ''))
        .filter(
          (path) =>
            !told.includes(path) &&
            !/\.(autoscale|revert|quorum|moveLeader|steer|fence|reload|replaceMember|recoverQuorum)\.|\]\.triggers|runbook|addReplicas|additive|causes|waive|invariantViolated|quorumLoss|networkPartition|replicationFailure|unavailable|metricsServerOnly|resize\.when|restartWorkload\.|rollback\.(afterMigration|afterHook|pullRequest|suspendFor|requireRecognizableFix)/.test(
              path,
            ),
        ),
    ).toEqual([]);
    expect(told.filter((field) => !leaves.includes(field))).toEqual([]);
  });

  it('and what is chosen has no default, which would appear in stored policies', () => {
    const { triggers, actions } = structuralSchema(healingPolicySpecSchema, 'spec').properties!;
    const members = [
      ...DETECTORS.map(({ id }) => triggers?.items?.properties?.[fieldOf(id)]),
      ...registered.actions.map(({ id }) => actions?.items?.properties?.[fieldOf(id)]),
    ];
    for (const member of members) expect(JSON.stringify(member)).not.toMatch(/"default":/);
  });

  it('tells its stories with a second to spare on either side', () => {
    // The stories above stand well clear of each limit; these stand right beside one.
    const ends = (patch: SpecPatch, story: Story) => story(policyOf(patch));
    expect(ends({}, (each) => settlingFor(each, 2 * MINUTE - SECOND))).toBe('wait 1000');
    expect(ends({}, (each) => settlingFor(each, 2 * MINUTE))).toBe('Failed');
    expect(ends({}, (each) => plannedFor(each, 10 * MINUTE - SECOND))).toBe('decide');
    expect(ends({}, (each) => plannedFor(each, 10 * MINUTE))).toBe('Blocked');
    expect(ends({}, (each) => verifyingFor(each, 10.5 * MINUTE - SECOND, 9))).toBe('wait 1000');
    expect(ends({}, (each) => verifyingFor(each, 10.5 * MINUTE, 9))).toBe('Succeeded');
    expect(ends({}, (each) => verifyingFor(each, 10.5 * MINUTE, 4))).toBe('Inconclusive');
    expect(ends({}, detectorSays)).toBe('leak');
  });
});
