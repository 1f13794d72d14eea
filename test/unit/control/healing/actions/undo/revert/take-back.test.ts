// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import {
  ifWorse,
  takeBackFor,
} from '../../../../../../../src/control/healing/actions/undo/revert/take-back.ts';
import { Dice } from '../../../../../../soak/dice.ts';

const timeOf = (second: number): string => new Date(1_000 * second).toISOString();
const [ACTED_S, ROLLED_OUT_S, NOW_S] = [30, 40, 100];

const record = {
  metadata: { namespace: 'shop', creationTimestamp: timeOf(ACTED_S - 5) },
  spec: {
    workload: { kind: 'Deployment', name: 'web', uid: 'web' },
    revert: { objects: [{ group: 'apps' }] },
  },
  status: { actedAt: timeOf(ACTED_S), verification: { startedAt: timeOf(ROLLED_OUT_S) } },
};

/** @param shares of failed requests: before the revert, and in the first and second half minute after its rollout */
const worseOf100 = (
  shares: readonly number[],
  total: number,
  deployedS: number,
  log: readonly object[] = [],
  faultS = 0,
): number => {
  const dice = new Dice(1);
  const write = {
    manager: 'helm',
    time: timeOf(deployedS),
    fieldsV1: { 'f:spec': { 'f:template': {} } },
  };
  return Array.from({ length: 100 }).filter(() => {
    const steps = Array.from({ length: NOW_S / 5 }, (_, at) => {
      const share =
        5 * at < faultS ? 0 : shares[Math.max(0, 1 + Math.floor((5 * at - ROLLED_OUT_S) / 30))]!;
      const bad = Array.from({ length: total }).filter(() => dice.chance(share)).length;
      return {
        fromMs: 5_000 * at,
        toMs: 5_000 * (at + 1),
        trial: { total: 0, bad: 0 },
        others: { total, bad },
        unassigned: { total: 0, bad: 0 },
      };
    });
    const answers = {
      web: { kind: 'compared-requests', steps },
      'Deployment/web': { kind: 'object', object: { metadata: { managedFields: [write] } } },
    };
    return (
      ifWorse({ record, answers, changes: () => log, nowMs: 1_000 * NOW_S } as never, [])?.kind ===
      'end'
    );
  }).length;
};

it.each([
  ['more requests fail', [0.3, 0.8, 0.8], 20, 0, 100],
  ['none failed before', [0, 0.4, 0.4], 20, 0, 100],
  ['as many fail', [0.4, 0.4, 0.4], 20, 0, 0],
  ['hardly more fail', [0.4, 0.43, 0.43], 500, 0, 0],
  ['there are too few to tell', [0, 1, 1], 1, 0, 0],
  ['the failures have passed', [0.1, 1, 0], 20, 0, 0],
  ['they began after a recovery', [0.1, 0, 1], 20, 0, 0],
  ['another deploy has followed', [0.3, 0.8, 0.8], 20, ACTED_S + 5, 0],
])(
  'decides whether a revert has made it worse when %s',
  (_, shares, total, deployedS, expected) => {
    expect(worseOf100(shares, total, deployedS)).toBe(expected);
  },
);

it.each([
  [-200, 100],
  [0, 0],
  [ROLLED_OUT_S, 0],
])('weighs the deletion of another Service at %d s', (second, expected) => {
  const object = { kind: 'Service', name: 'stock' };
  const deletion = {
    kind: 'Service',
    object,
    operation: 'Deleted',
    manager: '',
    atMs: 1_000 * second,
  };
  expect(worseOf100([0, 1, 1], 20, 0, [deletion])).toBe(expected);
});

it.each([
  ['with the undone deploy', -5, 'helm', 100],
  ['between that deploy and the revert', -120, 'helm', 0],
  ['shortly before that deploy', 20, 'helm', 0],
  ['at the time of an undone edit by hand', -5, 'kubectl-edit', 0],
])('weighs a deletion %s', (_, deployedS, manager, expected) => {
  const object = { kind: 'Service', name: 'stock' };
  const log = [
    {
      kind: 'Template',
      object: record.spec.workload,
      operation: 'Updated',
      fields: [],
      manager,
      atMs: 1_000 * deployedS,
    },
    { kind: 'Service', object, operation: 'Deleted', manager: '', atMs: 0 },
  ];
  expect(worseOf100([0.5, 1, 1], 20, 0, log)).toBe(expected);
});

it.each([
  ['as many', [1, 1, 1], 0],
  ['more', [0.3, 1, 1], 100],
])(
  'compares with a fault that had only just begun, when %s requests fail',
  (_, shares, expected) => {
    expect(worseOf100(shares, 20, 0, [], ACTED_S - 15)).toBe(expected);
  },
);

it.each([
  ['Crash', 'web', true],
  ['Code', 'caller', true],
  ['Crash', 'database', false],
  ['Node', 'web', false],
])('with the cause %s in %s, asks to take a revert back: %s', (kind, uid, expected) => {
  const failed = {
    ...record,
    metadata: { namespace: 'shop', name: 'undo' },
    spec: { ...record.spec, incidentRef: { name: 'errors' } },
    status: {
      ...record.status,
      verification: { worsened: { beforePercent: 30, afterPercent: 100 } },
    },
  };
  const changes = {
    state: { actions: () => [failed], changes: { in: () => [] } },
    symptoms: [],
    cause: { isConfirmed: true, kind, party: { workload: { uid } } },
  };
  const problem = { changes, incident: { metadata: { name: 'errors' } }, nowMs: 1_000 * NOW_S };
  expect(takeBackFor(problem as never) !== undefined).toBe(expected);
});
