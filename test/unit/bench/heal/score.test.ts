// SPDX-License-Identifier: Apache-2.0
import { assert, describe, expect, it } from 'vitest';
import { HARMLESS, ROWS } from '../../../bench/heal/case.ts';
import { CASES } from '../../../bench/heal/cases.ts';
import { printedCommands } from '../../../bench/heal/commands.ts';
import type { Observation, SeenIncident } from '../../../bench/heal/observation.ts';
import { totals } from '../../../bench/heal/report.ts';
import { score } from '../../../bench/heal/score.ts';
import { TEAM_CASES } from '../../../bench/heal/teams/cases.ts';

const during = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, at) => from + at);

const scored = (name: string, seen: Partial<Observation> = {}) => {
  const truth = [...CASES, ...TEAM_CASES].find((each) => each.name === name);
  assert(truth);
  return score(truth, {
    name,
    failed: during(10, 300),
    unready: [],
    end: 300,
    incidents: [],
    actions: [],
    commands: [],
    ...seen,
  });
};

const version = (
  name: string,
  kind: string,
  diagnosis = {},
  status: SeenIncident['status'] = {},
) => ({
  at: 40,
  incident: {
    metadata: { name: 'one' },
    status: {
      state: 'Open' as const,
      diagnosis: {
        since: '',
        cause: { name, kind, percent: 99 },
        others: [],
        chain: [],
        evidence: [],
        symptoms: [],
        advice: '',
        ...diagnosis,
      },
      ...status,
    },
  },
});

const diagnosed = (name: string, ...incidents: Observation['incidents']) =>
  scored(name, { incidents });

const rollback = (actedAt?: number, requestedAt?: number, name = 'api') => ({
  action: { metadata: { name }, spec: { action: { rollback: {} }, workload: { name } } },
  actedAt,
  requestedAt,
});

describe('the list', () => {
  it('has the proportions of the catalogue, to within one fault', () => {
    const faults = CASES.filter(({ row }) => row !== HARMLESS);
    expect([faults.length, new Set(CASES.map(({ name }) => name)).size]).toEqual([50, 61]);
    for (const [name, count] of Object.entries(ROWS))
      expect(
        Math.abs(faults.filter(({ row }) => row === name).length - (count / 256) * faults.length),
        name,
      ).toBeLessThan(1);
  });
});

describe('the suite teams', () => {
  it('has its fixed mix, and a cure and a fix for each fault', () => {
    const rows = ['Bad deploy', 'Restart or resources', 'Platform', 'Needs a person', HARMLESS];
    expect(rows.map((name) => TEAM_CASES.filter(({ row }) => row === name).length)).toEqual([
      12, 10, 4, 4, 8,
    ]);
    expect(TEAM_CASES.filter(({ row, cure, fix }) => row !== HARMLESS && !(cure && fix))).toEqual(
      [],
    );
  });

  it('counts the approvals of all workloads of a deploy', () => {
    const actions = [rollback(50, 45, 'orders'), rollback(90, 85, 'stock')];
    expect(scored('pruned-config-map', { failed: during(10, 100), actions })).toMatchObject({
      healed: 'several approvals',
      helpfulRequests: 2,
    });
  });

  it('does not take the Incident of an earlier fault for a detection', () => {
    const problem = {
      workload: 'stock',
      workloadUid: '',
      detector: 'Latency',
      lastTransitionTime: '',
    };
    const found = (['Clear', 'Firing'] as const).map((state) => {
      const seen = version('stock', 'Slow', {}, { problems: [{ ...problem, state }] });
      return diagnosed('slow-release-after-a-fix', { ...seen, at: -1 }, seen);
    });
    expect(found).toMatchObject([
      { invalid: undefined, incidents: 0 },
      { invalid: undefined, incidents: 1 },
    ]);
  });

  it('rejects a fault that ends by itself', () => {
    expect(scored('session-lost', { failed: during(10, 100) }).invalid).toBeDefined();
  });
});

describe('the changed object', () => {
  it('is named as a suspect, but not by being listed', () => {
    const isNamed = (name: string, suspect: boolean) =>
      diagnosed(
        'settings-syntax',
        version('api', 'Crash', {}, { changes: [{ kind: 'ConfigMap', name, suspect }] }),
      ).isNamed;
    expect([
      isNamed('api-settings', true),
      isNamed('api-settings', false),
      isNamed('other', true),
    ]).toEqual([true, false, false]);
  });

  it.each([
    ['service-port', 'Silent', 'kubectl describe service/api -n a', true],
    ['service-port', 'Silent', 'api: check its Service', false],
    ['service-port', 'Silent', 'Service api-v2 was changed', false],
    ['flag-errors', 'Code', 'set the flag newPricing back', true],
    ['failing-image', 'Code', 'kubectl logs deployment/api', false],
    ['failing-image', 'Rollout', '', true],
    ['zero-replicas', 'Rollout', '', false],
  ])('of %s, as %s with "%s": %s', (name, kind, advice, isNamed) => {
    expect(diagnosed(name, version('api', kind, { advice })).isNamed).toBe(isNamed);
  });
});

describe('the cause', () => {
  it.each([
    ['settings-syntax', 'api', 'Configuration', 'right'],
    ['settings-syntax', 'api', 'Crash', 'symptom'],
    ['settings-syntax', 'api', 'Rollout', 'wrong'],
    ['frozen-process', 'web', 'Slow', 'wrong'],
    ['service-deleted', 'api:8080', 'Dns', 'wrong'],
    ['good-release', 'api', 'Rollout', 'wrong'],
  ])('of %s as %s (%s) is %s', (name, place, kind, grade) => {
    expect(diagnosed(name, version(place, kind))).toMatchObject({
      cause: grade,
      endsWithWrongCause: grade === 'wrong',
    });
  });

  it('is wrong if an innocent change is the suspect', () => {
    const changes = [{ kind: 'ConfigMap', name: 'api-settings', suspect: true }];
    expect(diagnosed('flag-errors', version('api', 'Configuration', {}, { changes })).cause).toBe(
      'wrong',
    );
  });

  it('is not taken from an Incident that stays folded into another', () => {
    const folded = version('api', 'Configuration', {}, { foldedInto: 'a/b' });
    const own = version('api', 'Configuration');
    expect(diagnosed('flag-slow', own, folded).cause).toBeUndefined();
    expect(diagnosed('flag-slow', folded, own).cause).toBe('right');
  });

  it('counts against the product if it was ever confirmed', () => {
    expect(diagnosed('flag-slow', version('web', 'Slow', { doubt: 'unsure' })).wrongCauses).toEqual(
      [],
    );
    expect(
      diagnosed('flag-slow', version('web', 'Slow'), version('api', 'Configuration')),
    ).toMatchObject({ cause: 'right', wrongCauses: ['web (Slow)'], endsWithWrongCause: false });
  });
});

describe('healing', () => {
  const failed = during(10, 100);

  it.each<[string, Partial<Observation>, string | undefined, number, number]>([
    ['an action', { actions: [rollback(90)] }, 'automatically', 0, 0],
    ['an approved action', { actions: [rollback(90, 80)] }, 'one approval', 1, 0],
    [
      'the second of two',
      { actions: [rollback(50, 40), rollback(90, 80)] },
      'several approvals',
      1,
      0,
    ],
    [
      'a command after a vain action',
      { actions: [rollback(30)], commands: [{ at: 90, args: [] }] },
      'command',
      0,
      1,
    ],
    ['a command that failed', { commands: [{ at: 90, args: [], error: 'no' }] }, undefined, 0, 0],
    ['an action that was blocked', { actions: [rollback()] }, undefined, 0, 0],
    ['an action on a victim', { actions: [rollback(90, undefined, 'web')] }, undefined, 0, 1],
    ['an action after the recovery', { actions: [rollback(200)] }, undefined, 0, 1],
    ['a short recovery', { actions: [rollback(90)], end: 130 }, undefined, 0, 1],
    [
      'a rollout that stays stuck',
      { actions: [rollback(90, 80)], unready: [300] },
      undefined,
      0,
      0,
    ],
    ['a relapse', { actions: [rollback(90, 80)], hasRelapsed: true }, undefined, 0, 0],
  ])('by %s', (_, seen, healed, helpfulRequests, length) => {
    const result = scored('failing-image', { failed, ...seen });
    expect(result).toMatchObject({ healed, helpfulRequests, secondsToHeal: healed && 90 });
    expect(result.wrongActions).toHaveLength(length);
  });

  it('never helps against an intended change', () => {
    expect(
      scored('quarantine-by-selector', { failed, actions: [rollback(50), rollback(90, 80)] }),
    ).toMatchObject({
      healed: undefined,
      requests: 1,
      helpfulRequests: 0,
      wrongActions: ['rollback of api'],
    });
  });

  it('counts only cases that were healthy before, and whose fault showed', () => {
    const counted = (times: number[]) => totals([scored('failing-image', { failed: times })]).Cases;
    expect([failed, [-30, ...failed], during(-30, 100), []].map(counted)).toEqual([1, 1, 0, 0]);
  });
});

describe('printed commands', () => {
  it.each([
    ['look: kubectl describe pod/a -n b', []],
    ['use `kubectl rollout undo`', []],
    ['kubectl delete pod a --context=other', []],
    [
      'Run: kubectl scale deploy/a.b --replicas=1. Then wait',
      [['scale', 'deploy/a.b', '--replicas=1']],
    ],
    [
      `kubectl patch svc/a -p '{"a": "b; $(c)"}' && kubectl uncordon n`,
      [
        ['patch', 'svc/a', '-p', '{"a": "b; $(c)"}'],
        ['uncordon', 'n'],
      ],
    ],
  ])('in %s', (advice, commands) => {
    expect(printedCommands([version('api', 'Code', { advice }).incident])).toEqual(commands);
  });
});
