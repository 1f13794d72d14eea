// SPDX-License-Identifier: Apache-2.0
/** Each kind of action runs alone on the telemetry of a known sender, and asks if the same telemetry is unattributed. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { WAIVABLE_REASONS } from '../../../src/base/domain/reasons/approval.ts';
import { badReplica } from '../../soak/backends/events.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { badUpgrade, failingImage } from '../../soak/edge/events.ts';
import { Operator } from '../../soak/operator.ts';
import { play } from '../../soak/play.ts';
import { type Choice, waiverEpisode } from '../../soak/waivers/draw.ts';
import { leakStage } from './leak-stage.ts';
import { ours, type RevertStage } from './revert-stage.ts';
import { RESTART, RUNBOOK, RuleStage } from './rule-stage.ts';
import { trialStage, withTraffic } from './trial-stage.ts';

const REMEDY = 'otlp.trustedSenders';

const hideSenders = (): void => {
  const { step } = Operator.prototype;
  vi.spyOn(Operator.prototype, 'step').mockImplementation(function (this: Operator, exports) {
    return step.call(
      this,
      exports.map(({ speaksFor: _, ...request }) => request),
    );
  });
};

afterEach(() => vi.restoreAllMocks());

const firstOf = (records: readonly Json[], action: string): Json =>
  records.find(({ spec }) => action in spec.action)?.spec;

const ofEpisode = async (seed: number, choice: Choice): Promise<readonly Json[]> => {
  const episode = { ...waiverEpisode(seed, choice), waive: WAIVABLE_REASONS, approverS: null };
  return (await play(episode)).recorder.records.map(({ object }) => object);
};

const withCpuLimit = ({ spec }: Json) =>
  Object.assign(spec.template.spec.containers[0].resources.limits, { cpu: '1' });

const FULL_CACHE = {
  replicas: 1,
  top: 0.95,
  steps: [{ name: 'room', resize: { byPercent: 100 } }],
  adjust: withCpuLimit,
};

const ofLeak = async (options: Json): Promise<readonly Json[]> => {
  const { stage } = await leakStage({ approves: false, ...options });
  return (await stage.run(600, () => stage.action)).records;
};

/** All requests fail, and a rule answers that. */
const withRule = async (step: object, isDone: (stage: RevertStage) => unknown) => {
  const { stage } = await RuleStage.of([step], {
    others: ['front'],
    adjust: withCpuLimit,
    policy: { triggers: [{ name: 'stuck', errorRate: {} }] },
  });
  const traffic = await withTraffic(stage);
  traffic.respond = () => ({ thrown: 'TypeError' });
  return stage.run(240, () => isDone(stage));
};

const ofRule = async (step: object): Promise<readonly Json[]> =>
  (await withRule(step, ({ action }) => action)).records;

const RULE = { name: 'rule', triggers: ['stuck'], mode: 'Auto' };

describe.each([
  ['a known sender', false],
  ['an unattributed sender', true],
])('on the telemetry of %s', (_, asks) => {
  it.each<[action: string, about: string, records: () => Promise<readonly Json[]>]>([
    ['rollback', 'a bad release', () => ofEpisode(15, [failingImage, ''])],
    ['revert', 'waivers', () => ofEpisode(4, [badUpgrade, 'failing-setting'])],
    ['restartWorkload', 'a waiver', () => ofEpisode(12, [badReplica, 'frozen'])],
    ['restart', 'a leak', () => ofLeak({})],
    ['resize', 'a full cache', () => ofLeak(FULL_CACHE)],
    ['runbook', 'a rule', () => ofRule(RUNBOOK)],
    ['restartWorkload', 'a rule', () => ofRule(RESTART)],
    ['raiseLimit', 'a rule', () => ofRule({ ...RULE, raiseLimit: { maxCpu: '2' } })],
  ])(`%s for %s ${asks ? 'asks' : 'runs alone'}`, async (action, _about, records) => {
    if (asks) hideSenders();
    const all = await records();
    const spec = firstOf(all, action);
    if (!asks) return expect(spec).toMatchObject({ mode: 'Auto' });
    expect(all.filter((each) => each.spec.mode === 'Auto')).toEqual([]);
    expect(spec.approvalCase.reasons).toContain('UntrustedSignal');
    expect(spec.approvalReason.split(REMEDY)).toHaveLength(2);
  });

  it(`addReplicas ${asks ? 'asks' : 'runs alone'}`, async () => {
    if (asks) hideSenders();
    const holdOf = ({ server }: RevertStage): Json => server.peek(ours('replicaholds'))[0]?.status;
    const replicasOf = (stage: RevertStage): number => stage.get(DEPLOYMENTS).spec.replicas;
    const stage = await withRule(
      { ...RULE, addReplicas: { by: 1, maxReplicas: 3 } },
      (each) => replicasOf(each) > 2 || holdOf(each)?.approval,
    );
    expect(replicasOf(stage)).toBe(asks ? 2 : 3);
    expect(holdOf(stage).approval?.what.includes(REMEDY) === true).toBe(asks);
  });

  it(`an Incident without a request ${asks ? 'names' : 'does not name'} the remedy`, async () => {
    if (asks) hideSenders();
    const stage = await trialStage({ others: ['front'], policy: { mode: 'Observe' } });
    (await withTraffic(stage)).respond = () => ({ thrown: 'TypeError' });
    await stage.run(240, () => stage.messages.length > 0);
    for (const shown of [stage.incident.summary, stage.messages[0]])
      expect(JSON.stringify(shown).includes(REMEDY)).toBe(asks);
  });
});

describe('beside unattributed spans', () => {
  it('a release that crashes is rolled back alone', async () => {
    hideSenders();
    const stage = await trialStage({
      others: ['front'],
      policy: { actions: [{ name: 'back', rollback: { startupGrace: '1s' } }] },
    });
    await withTraffic(stage);
    stage.crashes = ({ containers }) => containers[0].image === 'web:2';
    const template = structuredClone(stage.cluster.templateOf('web'));
    template.spec.containers[0].image = 'web:2';
    stage.cluster.edit('web', { template }, 'kubectl');
    await stage.run(300, () => stage.action);
    expect(firstOf(stage.records, 'rollback')).toMatchObject({ mode: 'Auto' });
  });

  it('a container that only metrics-server sees gets room alone', async () => {
    hideSenders();
    const { stage } = await leakStage({
      others: ['front'],
      samples: null,
      ...FULL_CACHE,
    });
    const { telemetry } = stage;
    await withTraffic(stage);
    const spans = stage.telemetry;
    stage.telemetry = () => [...telemetry(), ...spans()];
    await stage.run(600, () => stage.action);
    expect(firstOf(stage.records, 'resize')).toMatchObject({ mode: 'Auto' });
  });
});
