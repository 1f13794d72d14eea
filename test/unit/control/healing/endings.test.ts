// SPDX-License-Identifier: Apache-2.0
// Endings that claim no more than is known. The inputs have only the fields that the decisions read.
import { describe, expect, it } from 'vitest';
import type { Incident } from '../../../../src/api/incident.ts';
import { outcomeOf } from '../../../../src/api/incident-outcome.ts';
import { timeText } from '../../../../src/base/domain/runtime/clock.ts';
import {
  endingOf as faultEndingOf,
  resolutionOf,
} from '../../../../src/control/healing/diagnose/faults/ending.ts';
import { trackedFromStatus } from '../../../../src/control/healing/diagnose/faults/tracked.ts';
import type { RecoveryHistory } from '../../../../src/control/healing/diagnose/faults/workload-history.ts';
import {
  type LeakState,
  recoveryOfLeak,
} from '../../../../src/control/healing/diagnose/leaks/recovery.ts';

const leakEndingOf = (given: object, history: object = {}) => {
  const leak = { firing: [], nearLimit: [], ...given } as unknown as LeakState;
  const spec = { detector: 'MemoryLeak', subject: { workload: { uid: 'web' } } };
  const incident = { metadata: {}, spec, status: leak.status } as unknown as Incident;
  const pods = leak.runs.map((each) => each.pod);
  const own = { uid: 'web', pods, actions: [], changes: [], unknownSince: () => [], ...history };
  const clearedMs = Date.parse(leak.status.occurrences.lastSeenAt);
  const end = resolutionOf(recoveryOfLeak(leak), () =>
    faultEndingOf({ incident, listed: [] }, [own], clearedMs),
  );
  return { state: end?.state ?? 'Open', outcome: end && outcomeOf(end).outcome };
};

const MINUTE = 60_000;
const at = (minute: number): string => timeText(minute * MINUTE);
const pod = (uid: string, minute: number, templateHash = 'old') => ({
  uid,
  name: uid,
  createdAtMs: minute * MINUTE,
  templateHash,
});

describe('a leak whose first replacement is verified', () => {
  const run = (uid: string, minute: number, classification: string, slope?: number) => ({
    pod: pod(uid, minute),
    container: { name: 'app', restartCount: 0, startedAtMs: minute * MINUTE },
    evidence: { classification, measures: { slopeBytesPerSecond: slope } },
  });

  // The leak fills a container in 20 minutes.
  it.each([
    ['Resolved', 'is flat', run('other', 0, 'noise', 0)],
    ['Resolved', 'has outlived the leak without a verdict', run('other', 0, 'unknown')],
    ['Open', 'is too young for a verdict', run('other', 29, 'unknown')],
    ['Open', 'may grow like it', run('other', 0, 'cache-bounded', 800)],
  ])('is %s if another pod %s', (state, _, other) => {
    const input = {
      status: {
        openedAt: at(30),
        evidence: [{ measures: { slopeBytesPerSecond: '1000', limitBytes: '1200000' } }],
        occurrences: { count: 1, pods: 1, template: 'old', lastSeenAt: at(30) },
      },
      runs: [run('replacement', 31, 'unknown'), other],
      cure: { status: { replacement: { uid: 'replacement' } } },
      desiredReplicas: 2,
      nowMs: 36 * MINUTE,
    };
    expect(leakEndingOf(input).state).toBe(state);
  });
});

it.each([
  ['of a rollout has no verdict yet', 'new', 'unknown', 29, 'Open', undefined],
  ['of a rollout is flat', 'new', 'noise', 29, 'Resolved', 'FixedBySomeone'],
  ['that remains is flat', 'old', 'noise', 0, 'Resolved', 'FixedBySomeone'],
  ['that remains has no telemetry', 'old', 'unknown', 0, 'Resolved', 'NoLongerObserved'],
])(
  'ends a leak whose pod was removed, if a pod %s',
  (_, template, classification, minute, state, outcome) => {
    const run = {
      pod: pod('other', minute, template),
      container: { name: 'app', restartCount: 0, startedAtMs: minute * MINUTE },
      evidence: { classification, measures: { ageMs: 7 * MINUTE, slopeHighBytesPerSecond: 0 } },
    };
    const ending = leakEndingOf({
      status: {
        openedAt: at(30),
        evidence: [{ measures: { slopeBytesPerSecond: '1000', limitBytes: '1200000' } }],
        occurrences: { count: 1, pods: 1, template: 'old', lastSeenAt: at(30), removedBy: 'Other' },
      },
      runs: [run],
      desiredReplicas: 1,
      nowMs: 36 * MINUTE,
    });
    expect([ending.state, ending.outcome]).toEqual([state, outcome]);
  },
);

it.each([
  ['Flag', 'FixedBySomeone'],
  ['Service', 'GoneByItself'],
])('ends a leak that stops in its running pod after a change of a %s as %s', (kind, outcome) => {
  const containers = [{ podUid: 'first', run: 0, ends: 0 }];
  const run = {
    pod: pod('first', 0),
    container: { name: 'app', restartCount: 0, startedAtMs: 0 },
    evidence: { classification: 'noise', measures: {} },
  };
  const status = { openedAt: at(30), occurrences: { lastSeenAt: at(35), containers } };
  const changes = [
    {
      kind,
      object: { kind, name: 'web' },
      fields: [],
      atMs: 34 * MINUTE,
      effectiveMs: 34 * MINUTE,
    },
  ];
  const leak = { status, runs: [run], desiredReplicas: 1, nowMs: 60 * MINUTE };
  expect(leakEndingOf(leak, { changes }).outcome).toBe(outcome);
});

describe('a fault of web from minute 29 to 40', () => {
  const change = (kind: string, minute: number, more = {}) => ({
    kind,
    object: { kind, name: 'web' },
    fields: [],
    manager: 'kubectl',
    atMs: minute * MINUTE,
    effectiveMs: minute * MINUTE,
    ...more,
  });
  const edits = (kind: string, ...minutes: number[]) => ({
    changes: minutes.map((each) => change(kind, each)),
  });
  const action = (type: string, minute: number, phase = 'Succeeded', reason = 'Effective') => ({
    actions: [
      {
        metadata: { name: type },
        spec: {
          incidentRef: { name: 'other' },
          action: { [type]: {} },
          target: { name: 'earlier' },
          workload: { name: 'web' },
        },
        status: { phase, reason, actedAt: at(minute), finishedAt: at(minute + 1) },
      },
    ],
  });
  const revert = (name: string) => ({
    actions: action('revert', 39).actions.map((each) => ({
      ...each,
      spec: {
        ...each.spec,
        revert: { objects: [{ resource: 'services', name }] },
      },
    })),
  });
  const [FIXED, GONE] = ['FixedBySomeone', 'GoneByItself'];
  const UNSEEN = 'GoneByItself ChangesNotObserved';

  // A kind with a question mark is not confirmed.
  it.each<[string, string, string | undefined, object, object?]>([
    ['Code', 'nothing', GONE, {}],
    ['Code', 'a gap in the log', UNSEEN, { unknownSince: () => ['ConfigMap'] }],
    ['Code', 'an edit', FIXED, edits('ConfigMap', 39)],
    ['Code', 'an edit long before the end', GONE, edits('ConfigMap', 31)],
    ['Code', 'an unread edit', GONE, { changes: [change('ConfigMap', 39, { effectiveMs: null })] }],
    ['Code', 'a step of an autoscaler', undefined, edits('Replicas', 39)],
    ['Code', 'a deleted pod', FIXED, { pods: [pod('next', 39)] }],
    ['Code', 'the revert of its suspect for another Incident', 'Healed', {}, revert('db')],
    ['Code', 'another revert', undefined, {}, revert('mail')],
    ['Code', 'a release elsewhere', GONE, {}, edits('Template', 39)],
    ['Silent', 'a release elsewhere', undefined, {}, edits('Template', 39)],
    ['Network', 'a release that is replaced elsewhere', FIXED, {}, edits('Template', 29, 39)],
    ['Surge', 'a release', undefined, edits('Template', 39)],
    ['Code?', 'a flag', undefined, edits('Flag', 39)],
    ['Code?', 'a flag that is switched back', FIXED, edits('Flag', 29, 39)],
    ['Code?', 'a Service that is restored elsewhere', FIXED, {}, edits('Service', 29, 39)],
    ['Code?', 'a rollback elsewhere', undefined, {}, action('rollback', 39)],
    ['Configuration', 'only the harmful edit', UNSEEN, edits('ConfigMap', 29)],
    ['Rollout', 'a slow rollback', 'Healed', action('rollback', 37, 'Failed', 'SettleTimeout')],
    [
      'Rollout',
      'a useless rollback',
      undefined,
      { ...action('rollback', 37, 'Failed', 'Ineffective'), ...edits('Template', 29, 37) },
    ],
    ['Memory', 'a restart for a leak', 'Healed', action('restart', 38)],
    ['Memory', 'a restart that it outlasted', GONE, action('restart', 29)],
    ['Code', 'a restart for a leak', undefined, action('restart', 38)],
  ])('of kind %s ends after %s as %s', (kind, _, outcome, own, other = {}) => {
    const cause = { kind: kind.replace('?', ''), workloadUid: 'web' };
    const incident = {
      metadata: {},
      spec: { detector: 'ErrorRate', since: at(29), subject: { workload: { uid: 'web' } } },
      status: {
        openedAt: at(30),
        diagnosis: { since: at(29), cause, ...(kind !== cause.kind && { doubt: 'weak' }) },
        changes: [{ kind: 'Service', name: 'db', suspect: true }],
        problems: [{ workloadUid: 'web' }],
        current: { pod: { uid: 'first' } },
        occurrences: { template: 'old' },
      },
    } as unknown as Incident;
    const quiet = { pods: [pod('first', 0)], actions: [], changes: [], unknownSince: () => [] };
    const histories: RecoveryHistory[] = [
      { uid: 'web', ...quiet, ...own },
      { uid: 'cart', ...quiet, ...other },
    ];
    const ending = faultEndingOf(trackedFromStatus(incident), histories, 40 * MINUTE);
    expect([ending.outcome, ending.outcomeDoubt].join(' ').trim()).toBe(outcome ?? '');
  });
});
