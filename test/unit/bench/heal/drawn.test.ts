// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { manifest, service, workloadObject } from '../../../bench/heal/application.ts';
import { drawBackendCase } from '../../../bench/heal/backends/draw.ts';
import { type Drawn, drawCase, PLAIN, telemetryOf } from '../../../bench/heal/drawn/draw.ts';
import { drawMutations, isMutated, mutated } from '../../../bench/heal/drawn/mutation.ts';
import { installation } from '../../../bench/heal/drawn/platform.ts';
import type {
  Played,
  RecordedAction,
  RecordedIncident,
  Recording,
} from '../../../bench/heal/drawn/recording.ts';
import { flawsOf, reasonRows, report, totals } from '../../../bench/heal/drawn/report.ts';
import { scoreRun } from '../../../bench/heal/drawn/score.ts';

const range = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, index) => from + index);

describe('the draw', () => {
  it('repeats for a seed, and differs between seeds', () => {
    expect(drawCase(1, 5)).toEqual(drawCase(1, 5));
    expect(drawCase(1, 5)).not.toEqual(drawCase(2, 5));
    expect(new Set([40, 41, 42].map(telemetryOf)).size).toBe(3);
  });

  it('combines every event with every strategy and all that else goes on', () => {
    const all = range(0, 600).flatMap((seed) => range(1, 25).map((each) => drawCase(seed, each)));
    expect(
      new Set(all.map(({ event, shape, meanwhile }) => `${event} ${shape.strategy} ${meanwhile}`))
        .size,
    ).toBe(11 * 3 * 7);
  });
});

describe('the mutations', () => {
  const objects: Parameters<typeof mutated>[0] = JSON.parse(
    JSON.stringify([
      workloadObject({}, 'api', 'http://10.96.0.7:4318'),
      service('api'),
      manifest('v1', 'ConfigMap', 'api-settings', { data: { file: 'listen 80;\ntimeout 4s;' } }),
      manifest('networking.k8s.io/v1', 'Ingress', 'api', {
        spec: { rules: [{ host: 'api.test' }] },
      }),
      manifest('example.test/v1', 'Unheard', 'api', { spec: { list: [{ isOn: true }] } }),
    ]),
  );
  const all = drawMutations(objects, 1);

  it('each change one object, keep the type, and leave the input alone', () => {
    const before = objects.map((each) => JSON.stringify(each));
    for (const mutation of all) {
      const after = mutated(objects, mutation).map((each) => JSON.stringify(each));
      expect(before.map((each) => !after.includes(each))).toEqual(
        objects.map((each) => isMutated(mutation, each)),
      );
      if (mutation.how !== 'removed') expect(typeof mutation.to).toBe(typeof mutation.from);
    }
    expect(objects.map((each) => JSON.stringify(each))).toEqual(before);
  });

  it.each([
    { kind: 'Unheard', path: ['spec', 'list', 0, 'isOn'], to: false },
    { how: 'wrong unit', to: 'listen 80;\ntimeout 4ms;' },
    { how: 'removed', to: 'timeout 4s;' },
    { how: 'swapped name', from: 'api-settings', to: 'api', field: 'reference' },
    { how: 'removed', kind: 'Ingress', path: [] },
    { how: 'removed', kind: 'Deployment', path: [] },
  ])('include %j', (expected) => {
    expect(all).toContainEqual(expect.objectContaining(expected));
  });

  it('make no new address, pull no image, and take no requests of other hosts', () => {
    expect(all.filter(({ to }) => /\d\.\d+\.\d/.test(`${to}`))).toEqual([]);
    expect(all.filter(({ path }) => path.includes('imagePullPolicy'))).toEqual([]);
    expect(all.filter(({ path, how }) => path.includes('host') && how === 'removed')).toEqual([]);
  });

  it('come in an order that the seed decides', () => {
    expect(drawMutations(objects, 1)).toEqual(all);
    expect(
      new Set(range(0, 40).map((seed) => drawMutations(objects, seed)[0]?.field)).size,
    ).toBeGreaterThan(5);
  });
});

describe('the score', () => {
  const drawn: Drawn = {
    id: '1',
    namespace: 'team',
    app: 'cart',
    event: 'upgrade',
    target: 'cart',
    seed: 1,
    shape: PLAIN,
    meanwhile: 'nothing',
    meanwhileAt: 90,
  };
  const mutation = {
    kind: 'Deployment',
    name: 'cart',
    path: [],
    field: 'image',
    how: 'wrong value',
  } as const;
  const time = (at: number) => new Date(1_000 * at).toISOString();
  const failing = (until: number, rest: Partial<Played> = {}): Played => ({
    drawn,
    mutation,
    eventMs: 0,
    failed: range(0, until),
    statuses: [],
    unready: [],
    end: 360,
    ...rest,
  });
  const LASTING = failing(360);
  const HEALED = failing(50, { replay: LASTING });
  const acted = (at: number, name = 'cart', namespace = 'team'): RecordedAction => ({
    namespace,
    action: {
      metadata: { name },
      spec: { action: { revert: {} }, workload: { name } },
      status: { phase: 'Succeeded', actedAt: time(at) },
    },
  });
  const approved = (...args: Parameters<typeof acted>) => ({
    ...acted(...args),
    requestedMs: 1_000 * args[0],
  });
  const page = (at: number, group?: string) => ({
    time: time(at),
    receiver: 'pager',
    body: { dedup_key: 'key', payload: group && { group, component: 'cart' } },
  });
  const blamed = (kind: string, at = 20) =>
    ({
      namespace: 'team',
      ms: 1_000 * at,
      incident: {
        metadata: { name: 'one' },
        status: {
          state: 'Open',
          title: 'cart fails: check Secret store-login',
          diagnosis: { cause: { name: 'cart', kind }, evidence: [] },
        },
      },
    }) as unknown as RecordedIncident;
  const run = (played: Played, rest: Partial<Recording> = {}) =>
    scoreRun({
      setup: {
        suite: 'drawn',
        seed: 3,
        telemetry: 'prometheus',
        commit: 'abc',
        planned: 1,
        isPartial: false,
      },
      cases: [played],
      incidents: [],
      actions: [],
      messages: [],
      shared: ['traefik'],
      steadyFailedMs: [],
      ...rest,
    });

  it.each<[string, Played, Partial<Recording>, object]>([
    [
      'an unnoticed fault',
      LASTING,
      {},
      { isFault: true, secondsToDetect: undefined, harmSeconds: 360 },
    ],
    [
      'a stuck rollout',
      failing(0, { unready: range(0, 360) }),
      {},
      { isFault: true, harmSeconds: 0, failsRequests: false },
    ],
    [
      'an automatic fix',
      HEALED,
      { actions: [acted(40)] },
      { healed: 'alone', secondsToHeal: 49, secondsToOffer: 40, wrongActions: 0 },
    ],
    [
      'an approved fix',
      HEALED,
      { actions: [approved(40)] },
      { healed: 'one approval', helpfulRequests: 1 },
    ],
    [
      'a second try',
      HEALED,
      { actions: [approved(10), approved(40)] },
      { healed: 'several approvals', helpfulRequests: 1 },
    ],
    [
      'an action in a gap that ends anyway',
      failing(50, { replay: failing(50) }),
      { actions: [acted(40)] },
      { isFault: false, healed: undefined, wrongActions: 1 },
    ],
    [
      'a control that an action broke',
      failing(360, { replay: failing(0) }),
      { actions: [acted(40)] },
      { isFault: false, wrongActions: 1 },
    ],
    [
      'a recovery long after the action',
      failing(290),
      { actions: [approved(100)] },
      { isFault: true, healed: undefined },
    ],
    [
      'a relapse',
      { ...HEALED, hasRelapsed: true },
      { actions: [acted(40)] },
      { healed: undefined },
    ],
    [
      'a bystander',
      HEALED,
      { actions: [approved(40, 'redis')] },
      { healed: undefined, secondsToOffer: undefined, onBystanders: 1 },
    ],
    [
      'the fix of a second fault',
      { ...LASTING, drawn: { ...drawn, meanwhile: 'second fault' } },
      { actions: [approved(40, 'docs')] },
      { requests: 0 },
    ],
    [
      'a fault that a pipeline brings back',
      {
        ...HEALED,
        drawn: { ...drawn, meanwhile: 'pipeline' },
        failed: [...range(0, 50), ...range(95, 150)],
      },
      { actions: [approved(40), approved(140)] },
      { healed: 'one approval', helpfulRequests: 2 },
    ],
    [
      'a page for a short gap',
      failing(45),
      { messages: [page(30, 'team')] },
      { isWronglyPaged: true },
    ],
    [
      'a page for a long gap',
      failing(70),
      { messages: [page(30, 'team')] },
      { isFault: false, isWronglyPaged: false },
    ],
    [
      'a page for the ingress',
      failing(45),
      { messages: [page(30, 'traefik')] },
      { isWronglyPaged: false },
    ],
    [
      'the right cause',
      LASTING,
      { incidents: [blamed('Rollout')] },
      { secondsToDetect: 20, cause: 'right' },
    ],
    [
      'an Incident after the cure',
      LASTING,
      { incidents: [blamed('Rollout', 370)] },
      { secondsToDetect: undefined },
    ],
    [
      'an Incident before the event',
      LASTING,
      { incidents: [blamed('Slow', -20)] },
      { invalid: undefined, secondsToDetect: undefined },
    ],
    [
      "an Ingress with its workload's name",
      { ...LASTING, mutation: { ...mutation, kind: 'Ingress' } },
      { incidents: [blamed('Code')] },
      { cause: 'workload', isCurable: true, reflexCures: undefined },
    ],
    [
      "a deploy that its owner's rollback does not cure",
      LASTING,
      { untouched: [{ ...LASTING, reflex: { works: false }, cure: { works: false } }] },
      { isCurable: false, reflexCures: false },
    ],
    [
      "a deploy whose owner's rollback failed only after Homeostat had acted",
      { ...LASTING, cure: { works: false } },
      { untouched: [{ ...LASTING, reflex: { works: true }, cure: { works: true } }] },
      { isCurable: true, reflexCures: true },
    ],
    [
      'a mention of the changed object',
      { ...LASTING, mutation: undefined, drawn: { ...drawn, event: 'rotated login' } },
      { incidents: [blamed('Code')] },
      { cause: 'workload' },
    ],
    [
      'a cause that is corrected after the page',
      LASTING,
      { incidents: [blamed('Cpu'), blamed('Rollout', 60)], messages: [page(30, 'team')] },
      { cause: 'wrong', lastCause: 'right' },
    ],
    [
      'requests that only the fix made fail',
      failing(0, { unready: range(0, 110), failed: range(101, 110) }),
      { actions: [acted(100)] },
      { healed: 'alone', failsRequests: false },
    ],
    [
      'an intended outage',
      { ...LASTING, drawn: drawBackendCase(1, 6) },
      {},
      { isIntended: true, isFault: false, invalid: undefined },
    ],
  ])('of %s', (_, played, rest, expected) => {
    expect(run(played, rest).cases[0]).toMatchObject(expected);
  });

  it('takes a crash loop for a fault between two crashes, but not two gaps', () => {
    const isFault = (unready: number[]) => run(failing(0, { unready, end: 100 })).cases[0]?.isFault;
    expect([isFault([5, 30, 55, 80]), isFault([5, 80]), isFault([5, 25, 45])]).toEqual([
      true,
      false,
      false,
    ]);
  });

  it('adds up runs, with the requests for the ingress', () => {
    const runs = [
      run(HEALED, { actions: [approved(40), approved(30, 'traefik', 'traefik')] }),
      run(LASTING),
    ];
    expect(totals(runs)).toMatchObject({
      'Healed by one approval': '1 of 2, 50 % (9 to 91)',
      'Requests that helped': '1 of 2, 50 % (9 to 91)',
      'Actions and requests on a bystander': 1,
    });
    expect(report(runs)).toContain('| Not detected | upgrade: image | 2 |');
  });

  it('counts a missed deploy as never in the median', () => {
    const MEDIAN = 'Their median seconds to a fix or request, missed ones included';
    const healed = (at: number) => run(HEALED, { actions: [approved(at)] });
    expect(totals([healed(20), healed(40), run(LASTING)])).toMatchObject({
      'Deploys that fail requests; missed': '3; 1',
      [MEDIAN]: 40,
    });
    expect(totals([healed(20), run(LASTING), run(LASTING)])[MEDIAN]).toBe('never');
  });

  it('counts the requests by reason', () => {
    const asked = (at: number, ...reasons: string[]): RecordedAction => {
      const { action, ...rest } = approved(at);
      return {
        ...rest,
        action: { ...action, spec: { ...action.spec, approvalCase: { reasons } } },
      };
    };
    const actions = [approved(5), asked(10, 'NoContrast', 'Migration'), asked(40, 'NoContrast')];
    expect(reasonRows([run(HEALED, { actions })])).toMatchObject([
      { Reason: 'NoContrast', Requests: 2, 'As the only reason': 1, Helped: 1 },
      { Reason: 'no named reason', Requests: 1, Helped: 0 },
      { Reason: 'Migration', Requests: 1, 'As the only reason': 0, Helped: 0 },
    ]);
  });

  it('fails the check for a broken case, cure or run', () => {
    expect(flawsOf(run(LASTING))).toEqual([]);
    for (const each of [
      run({ ...LASTING, cure: { works: false } }),
      run({ ...LASTING, failed: range(-10, 360) }),
      run({ ...LASTING, drawn: { ...drawn, event: 'restart' } }),
      run(LASTING, { cases: [] }),
      run(LASTING, { steadyFailedMs: range(0, 60) }),
    ])
      expect(flawsOf(each)).toHaveLength(1);
  });
});

it('trusts the telemetry only on request', () => {
  expect(JSON.stringify(installation({ telemetry: 'prometheus' }))).not.toMatch(/setup|trusted=/);
  expect(installation({ telemetry: 'prometheus', waivers: ['A'] })).toMatchObject({
    setupFlags: expect.arrayContaining(['--trust-prometheus']),
    authenticates: false,
  });
});
