// SPDX-License-Identifier: Apache-2.0
// Rules on a memory leak, beside the ordinary restart.

import { describe, expect, it } from 'vitest';
import { say } from '../../model/people.ts';
import { type Json, timestamp } from '../../soak/cluster/objects.ts';
import { WEB } from './revert-stage.ts';
import { RESTART, RUNBOOK, RuleStage } from './rule-stage.ts';

const triggers = ['leak'];
const ALL = { ...RESTART, name: 'all', triggers };
const JOB = { ...RUNBOOK, triggers };
const BACK = { name: 'back', triggers, mode: 'Auto', rollback: {} };
const ONE = { name: 'one', restart: {} };
const [START_MIB, LIMIT_MIB, MIB_PER_SAMPLE, SAMPLE_MS] = [60, 256, 2, 10_000];

const sample = (pod: string, asDouble: number, atMs: number) => ({
  resource: {
    attributes: Object.entries({ namespace: WEB.namespace, pod, container: 'app' }).map(
      ([key, stringValue]) => ({ key: `k8s.${key}.name`, value: { stringValue } }),
    ),
  },
  scopeMetrics: [
    {
      metrics: ['container.memory.working_set', 'container.memory.rss'].map((name) => ({
        name,
        unit: 'By',
        gauge: { dataPoints: [{ asDouble, timeUnixNano: `${atMs}000000` }] },
      })),
    },
  ],
});

/** The first three pods leak, and reach their limit after 16 minutes. */
const leaking = async (actions: readonly object[], { policy }: Json = {}) => {
  const rules = await RuleStage.of(actions, {
    policy: { triggers: [{ name: 'leak', memoryLeak: {} }], ...policy },
    adjust: ({ spec }: Json) => Object.assign(spec, { replicas: 3 }),
  });
  const { stage } = rules;
  const { telemetry, clock, cluster, server } = stage;
  const first = cluster.podsOf('web');
  const used = new Map<unknown, number>();
  const world = {
    rules,
    stage,
    kills: 0,
    isForged: false,
    hasTelemetry: true,
    hasMetrics: true,
    leaks: (pod: Json): boolean => first.includes(pod),
    until: (isDone: () => unknown) => stage.run(2_400, isDone),
    resolved: () => stage.run(2_400, () => stage.incident?.state === 'Resolved'),
    release: () => {
      const template = structuredClone(cluster.templateOf('web'));
      template.spec.containers[0].image = 'web:2';
      cluster.edit('web', { template }, 'kubectl');
    },
  };
  const measure = (pod: (typeof first)[number]) => {
    const mib = (used.get(pod.process) ?? START_MIB) + MIB_PER_SAMPLE * Number(world.leaks(pod));
    used.set(pod.process, mib);
    if (mib >= LIMIT_MIB) {
      world.kills += 1;
      pod.kill('OOMKilled', 137);
    }
    const usage = { cpu: '1m', memory: `${world.isForged ? START_MIB : mib}Mi` };
    if (world.hasMetrics)
      server.put({ group: 'metrics.k8s.io', resource: 'pods' }, {
        metadata: { ...WEB, name: pod.name },
        timestamp: timestamp(clock.wallMs()),
        window: '10s',
        containers: [{ name: 'app', usage }],
      } as Json);
    return sample(pod.name, mib * 2 ** 20, clock.wallMs());
  };
  stage.telemetry = () => {
    telemetry();
    if (clock.wallMs() % SAMPLE_MS !== 0) return [];
    const resourceMetrics = cluster
      .podsOf('web')
      .filter(({ process }) => process)
      .map(measure);
    const body = Buffer.from(JSON.stringify({ resourceMetrics }));
    return world.hasTelemetry ? ([{ signal: 'metrics', contentType: 'json', body }] as Json) : [];
  };
  return world;
};

describe('a rule on a leak', () => {
  it('restarts all pods after one approval, also if the operator restarts', async () => {
    const { stage, rules, until, resolved } = await leaking([{ ...ALL, mode: 'Approve' }, ONE]);
    await (await until(() => stage.action)).run(40);
    expect([rules.results, stage.incident.reason]).toEqual([
      ['all AwaitingApproval'],
      'AwaitingApproval',
    ]);
    say(stage.server, stage.records[0]);
    (await until(() => stage.action.phase === 'Verifying')).kill();
    await resolved();
    expect(rules.results).toEqual(['all Succeeded Effective']);
    expect(stage.incident).toMatchObject({ outcome: 'Healed', occurrences: { replacements: 3 } });
  });

  it('runs one Job if there is no release to undo, which has helped when the growth stops', async () => {
    const world = await leaking([BACK, JOB, ONE]);
    world.leaks = () => world.rules.created.length === 0;
    const { incident } = await world.resolved();
    expect([world.rules.results, incident.outcome]).toEqual([
      ['job Succeeded Effective'],
      'Healed',
    ]);
  });

  it('rolls back a release that leaks', async () => {
    const world = await leaking([BACK, ONE]);
    world.leaks = ({ object }) => object.spec.containers[0].image === 'web:2';
    world.release();
    const { incident } = await world.resolved();
    expect([world.rules.results, incident.outcome]).toEqual([
      ['back Succeeded Effective'],
      'Healed',
    ]);
  });

  it('asks before it rolls back a release that came after the leak', async () => {
    const world = await leaking([BACK]);
    world.leaks = () => true;
    await world.until(() => world.stage.incident);
    world.release();
    await (await world.until(() => world.stage.action)).run(40);
    expect(world.rules.results).toEqual(['back AwaitingApproval']);
  });

  it('is followed by the next if the new pods leak too', async () => {
    const world = await leaking([ALL, JOB]);
    world.leaks = () => true;
    await world.until(() => world.rules.created[0]);
    expect(world.rules.results).toEqual(['all Failed Ineffective', expect.stringMatching(/^job/)]);
  });

  it('proves nothing without samples', async () => {
    const world = await leaking([ALL]);
    await world.until(() => world.stage.action?.phase === 'Verifying');
    Object.assign(world, { hasTelemetry: false, hasMetrics: false });
    await world.until(() => world.stage.action.finishedAt);
    expect(world.rules.results).toEqual(['all Inconclusive TooFewSamples']);
  });

  it.each([
    [{ isForged: true }, []],
    [{ hasMetrics: false }, []],
    [{ hasTelemetry: false }, ['all AwaitingApproval']],
  ])('changes nothing on one source: %j', async (sources, results) => {
    const { stage, rules, until } = Object.assign(await leaking([ALL]), sources);
    await (await until(() => stage.incident)).run(90);
    expect([rules.results, stage.changed, stage.incident.state]).toEqual([results, [], 'Open']);
  });

  it('is simulated once in a dry run', async () => {
    const { stage, rules, until } = await leaking([ALL], { policy: { mode: 'DryRun' } });
    await (await until(() => stage.action)).run(60);
    expect([rules.results, stage.changed]).toEqual([[expect.stringMatching(/^all Simulated/)], []]);
  });

  describe.each([
    ['waits for approval', { ...ALL, mode: 'Approve' }, 'Fails'],
    ['has failed', JOB, 'Fails'],
    ['has not helped', JOB, 'Succeeds'],
    ['hangs', { ...JOB, timeout: '1h' }, 'Hangs'],
  ] as const)('that %s', (_, step, job) => {
    it('leaves the restart its turn and its budget', async () => {
      const safety = { budgets: [{ name: 'few', max: 3, window: '1h', scope: 'Workload' }] };
      const world = await leaking([step, ONE], {
        policy: { safety, verify: { initialDelay: '5s', window: '2m' } },
      });
      world.rules.job = job;
      const { records } = await world.stage.run(1_100);
      expect([records[0].spec.step.name, world.kills]).toEqual([step.name, 0]);
      expect(
        world.rules.results.filter((each) => each.includes('Succeeded')),
        world.rules.results.join(),
      ).toEqual(Array(3).fill('one Succeeded Effective'));
    });

    it('does not hold back the page', async () => {
      const world = await leaking([step]);
      world.rules.job = job;
      const { records, incident } = await world.stage.run(900);
      expect([records.length, world.kills]).toEqual([1, 0]);
      expect(incident.expectedKill).toBeDefined();
    });
  });
});
