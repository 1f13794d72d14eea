// SPDX-License-Identifier: Apache-2.0
// Steps that name their triggers, from the signal to the verification.

import { describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { invariantSpecSchema } from '../../../src/api/invariant-spec.ts';
import { withHistory } from '../../../src/control/incidents/track-record/count.ts';
import { registered } from '../../../src/control/registered.ts';
import { textOf } from '../../docs/markdown.ts';
import { volumeMetrics } from '../../fixtures/runbook.ts';
import { ofLength } from '../../length.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import { APPROVALS, say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { ours, type RevertStage, WEB } from './revert-stage.ts';
import { CRON_JOBS, FIX, JOBS, RESTART, RUNBOOK, RuleStage } from './rule-stage.ts';
import { census, freeze } from './trial-stage.ts';

const BACK = { name: 'back', triggers: ['stuck'], mode: 'Auto', rollback: {} };

const until = (stage: RevertStage, phase: string) =>
  stage.run(200, () => stage.action?.phase === phase);
const ended = (stage: RevertStage) =>
  stage.run(600, () => ['Resolved', 'Escalated'].includes(stage.incident?.state));

/** The objects of an example, for the stage's workload. */
const example = (path: string): Json[] =>
  parseAllDocuments(
    textOf(`examples/rules/${path}.yaml`)
      .replaceAll('namespace: orders', 'namespace: shop')
      .replaceAll('thumbnails', 'web'),
  ).map((each) => each.toJSON());

const release = ({ cluster }: RevertStage, more: object = {}, manager = 'kubectl') => {
  const template = structuredClone(cluster.templateOf('web'));
  Object.assign(template.spec, more).containers[0].image = 'web:2';
  cluster.edit('web', { template }, manager);
};

describe('a rule', () => {
  it('restarts every pod after an approval, and has helped when its alert ends', async () => {
    const { triggers, actions } = example('stuck-consumer')[0].spec;
    const rules = await RuleStage.of(actions, { policy: { triggers } });
    const runbookUrl = 'https://wiki.test/stuck';
    const stage = await rules.fire({ name: 'ConsumerStuck', runbookUrl }).asked();
    const old = stage.cluster.podsOf('web');
    await stage.run(40);
    expect(stage.incident.runbookUrl).toBe(runbookUrl);
    expect(JSON.stringify(stage.messages)).toContain(runbookUrl);
    say(stage.server, stage.records[0]);
    await until(stage, 'Verifying');
    // An alert outlasts its fault, which must not restart the new pods.
    await stage.run(30);
    rules.alerts?.clear();
    await ended(stage);
    expect([rules.results, census(stage, old), stage.incident.outcome]).toEqual([
      ['restart Succeeded Effective'],
      { old: 0, new: 2, detached: 0 },
      'Healed',
    ]);
    const history = { incidents: [], approvals: [], actions: stage.records };
    expect(withHistory({}, history, stage.clock.wallMs()).remedies.recent).toMatchObject([
      { subject: 'HealingPolicy/web/restart', counts: { helped: 1 } },
    ]);
  });

  it.each([
    ['all allow it', RUNBOOK, {}, 'Auto'],
    ['a restart says Auto', RESTART, {}, 'Auto'],
    ['the step has no mode', { ...RUNBOOK, mode: undefined }, {}, 'Approve'],
    ['alerts are not trusted', RESTART, { trust: {} }, 'Approve'],
    ['the CronJob wants an approval', RUNBOOK, { allows: 'Approve' }, 'Approve'],
    [
      'the pods may hold data',
      RESTART,
      {
        adjust: ({ spec }: Json) =>
          Object.assign(spec.template.spec.containers[0], { image: 'redis:7' }),
      },
      'Approve',
    ],
    ['the policy is tried out', RUNBOOK, { policy: { mode: 'DryRun' } }, 'DryRun'],
  ])('has its mode if %s', async (_, step, options, mode) => {
    const stage = await (await RuleStage.of([step], options)).fire().run(40);
    expect(stage.records.map(({ spec }) => spec.mode)).toEqual([mode]);
    expect(stage.changed.length > 0).toBe(mode === 'Auto');
  });

  it('is followed by the next if it is impossible or does not help, and then by a person', async () => {
    const rules = await RuleStage.of([
      BACK,
      RUNBOOK,
      RESTART,
      { ...RUNBOOK, name: 'last' },
      { ...BACK, name: 'never' },
    ]);
    rules.job = 'Fails';
    await until(rules.fire(), 'Verifying');
    rules.job = 'Hangs';
    const { incident } = await ended(rules.stage);
    expect(rules.results).toEqual([
      'job Failed Ineffective',
      'restart Failed Ineffective',
      'last Failed Timeout',
    ]);
    expect(incident).toMatchObject({ state: 'Escalated', jobs: [{ exitCode: 3 }, {}] });
  });

  it.each(['silenced', 'unread'])('proves nothing by an alert that is %s', async (how) => {
    const rules = await RuleStage.of([RESTART, RUNBOOK]);
    const stage = await until(rules.fire(), 'Verifying');
    if (how === 'silenced') rules.fire({ isSuppressed: true });
    else rules.alerts = null;
    await until(stage, 'Inconclusive');
    rules.alerts = new Map();
    await rules.fire().run(40);
    expect(rules.results).toEqual(['restart Inconclusive TooFewSamples']);
  });

  it('is followed by the next if its alert is away only as the verification ends', async () => {
    const rules = await RuleStage.of([RESTART, RUNBOOK]);
    await (await until(rules.fire(), 'Verifying')).run(120);
    rules.alerts?.clear();
    await rules.stage.run(50);
    await rules.fire().run(40);
    expect(rules.results).toEqual(['restart Failed Ineffective', expect.stringMatching(/^job/)]);
  });

  it('is followed by none after a rejection', async () => {
    const rules = await RuleStage.of([{ ...RESTART, mode: 'Approve' }, RUNBOOK]);
    await (await rules.fire().asked()).decide('Reject');
    expect(rules.results).toEqual(['restart Rejected Rejected']);
  });

  it('does not act on an approval that comes after its alert has ended', async () => {
    const rules = await RuleStage.of([RESTART], { trust: {} });
    const stage = await rules.fire().asked();
    rules.alerts?.clear();
    await (await stage.run(10)).decide();
    expect([rules.results, stage.changed]).toEqual([['restart Blocked SignalCleared'], []]);
  });

  it.each([
    ['Recurrence', { recurrence: { max: 1 } }],
    ['Cooldown', {}],
  ])('meets the limit %s when its alert returns', async (reason, safety) => {
    const rules = await RuleStage.of([RUNBOOK, RESTART], { policy: { safety } });
    await ended(rules.fire());
    const { incident } = await rules.fire().run(40);
    expect([rules.results, incident.reason]).toEqual([['job Succeeded Effective'], reason]);
  });

  it('calls nobody while it waits for the Job of another workload', async () => {
    const targets = [{ name: 'all', kind: 'Deployment', selector: {} }];
    const rules = await RuleStage.of([RUNBOOK], { others: ['api'], policy: { targets } });
    rules.job = 'Hangs';
    await until(rules.fire(), 'Settling');
    const { server } = await rules.fire({}, 'api').run(40);
    expect(server.peek(ours('incidents')).map(({ status }) => status)).toContainEqual(
      expect.objectContaining({ state: 'Open', reason: 'BudgetExhausted' }),
    );
  });

  it('calls a person if another workload has used up its budget', async () => {
    const safety = {
      cooldown: { perTarget: '0s', perAction: '0s' },
      budgets: [{ name: 'daily', max: 1, window: '24h', scope: 'Policy' }],
    };
    const targets = [{ name: 'all', kind: 'Deployment', selector: {} }];
    const rules = await RuleStage.of([RUNBOOK], { others: ['api'], policy: { safety, targets } });
    await ended(rules.fire());
    const { server } = await rules.fire({}, 'api').run(60);
    expect(server.peek(ours('incidents')).map(({ status }) => status)).toContainEqual(
      expect.objectContaining({ state: 'Escalated', reason: 'BudgetExhausted' }),
    );
  });

  it.each([
    ['a recent release', {}, 'kubectl', 'Verifying'],
    [
      'no migration',
      { initContainers: [{ name: 'migrate', image: 'web:2' }] },
      'kubectl',
      'NoWayBack',
    ],
    ['nothing that Git owns', {}, 'kustomize-controller', 'OwnedByGit'],
  ])('rolls back %s', async (_, more, manager, reason) => {
    const rules = await RuleStage.of([BACK]);
    release(rules.stage, more, manager);
    await rules.stage.run(30);
    const { cluster, incident } = await rules.fire().run(60);
    expect(incident.reason, incident.message).toBe(reason);
    expect(cluster.templateOf('web').spec.containers[0].image).toBe(
      reason === 'Verifying' ? 'web:1' : 'web:2',
    );
  });

  it('asks before it rolls back what may be the fix', async () => {
    const rules = await RuleStage.of([BACK]);
    release(await rules.fire().run(20));
    await rules.stage.asked();
    expect(rules.results).toEqual(['back AwaitingApproval']);
  });

  it('needs no trust for what the kubelet reports, and ignores the triggers and causes of other rules', async () => {
    const triggers = [
      { name: 'stuck', alert: {} },
      { name: 'down', unavailable: { after: '10s' } },
    ];
    const rules = await RuleStage.of(
      [
        RUNBOOK,
        { ...RUNBOOK, name: 'killed', triggers: ['down'], causes: ['OOMKilled'] },
        { ...RESTART, triggers: ['down'], causes: ['NotReady'] },
      ],
      {
        policy: { triggers },
        trust: { isPrometheusTrusted: false },
      },
    );
    freeze(rules.stage);
    await ended(rules.stage);
    expect(rules.results).toEqual(['restart Succeeded Effective']);
  });

  it.each(['Approve', 'Auto'])(
    'in mode %s, unanswered or in vain, holds up no rollback of a bad release',
    async (mode) => {
      const triggers = [
        { name: 'stuck', alert: {} },
        { name: 'crashes', crashLoop: {} },
      ];
      const rules = await RuleStage.of(
        [
          { ...RUNBOOK, mode },
          { name: 'back', rollback: {} },
        ],
        { policy: { triggers } },
      );
      rules.job = 'Fails';
      const stage = await rules.fire().run(120);
      stage.crashes = ({ containers }) => containers[0].image === 'web:2';
      release(stage);
      await stage.run(200, () => stage.records[1]);
      expect(stage.records.map(({ spec }) => spec.step.name)).toEqual(['job', 'back']);
    },
  );

  it('leaves victims alone, and asks on unattributed telemetry', async () => {
    const world = new CauseWorld({ actions: [{ ...RESTART, triggers: ['errors'] }] });
    await world.pass(15);
    world.fail('stock', 'cart');
    world.sources.isUnattributed = true;
    world.blame({ kind: 'Code' }, ['stock', 'cart']);
    await world.pass(15);
    expect(world.state.actions()).toMatchObject([
      { spec: { mode: 'Approve', workload: { name: 'stock' } } },
    ]);
  });
});

describe('a runbook', () => {
  it('needs an approval that names its Job, and reports how that ended', async () => {
    const [
      {
        spec: { triggers, actions },
      },
      cronJob,
    ] = example('idle-connections');
    const rules = await RuleStage.of(actions, { policy: { triggers } });
    rules.stage.server.put(CRON_JOBS, cronJob);
    const stage = await rules.fire({ name: 'PostgresTooManyConnections' }).asked();
    const name = say(stage.server, stage.records[0]);
    stage.server.update(APPROVALS, { ...WEB, name }, ({ spec }) =>
      Object.assign(spec, { objects: [] }),
    );
    await stage.run(40);
    expect(rules.created).toEqual([]);
    await stage.decide();
    expect(stage.incident).toMatchObject({
      outcome: 'Healed',
      jobs: [
        { name: stage.records[0].metadata.name, exitCode: 0, message: 'ended 7 password=REDACTED' },
      ],
    });
  });

  it('asks again if its template has changed, and records none of its values', async () => {
    const rules = await RuleStage.of([RUNBOOK], { allows: 'Approve' });
    const stage = await rules.fire().asked();
    stage.server.update(CRON_JOBS, FIX, ({ spec }) => {
      spec.jobTemplate.spec.template.spec.serviceAccountName = 'other';
    });
    await stage.decide();
    expect([rules.results, rules.created]).toEqual([
      ['job Blocked TargetChanged', 'job AwaitingApproval'],
      [],
    ]);
    expect(JSON.stringify([stage.writes, stage.messages])).not.toContain('swordfish');
  });

  it('runs once for an alert on each pod, also if a restarted exporter makes them all new', async () => {
    const rules = await RuleStage.of([RUNBOOK]);
    rules.job = 'Fails';
    for (const instance of ['10.0.0.1', '10.0.0.2']) {
      for (const { name: pod } of rules.stage.cluster.podsOf('web'))
        rules.fire({ labels: { pod, instance } }, pod);
      await rules.stage.run(60);
      rules.alerts?.clear();
      await rules.stage.run(30);
    }
    expect([rules.created.length, rules.stage.server.peek(ours('incidents')).length]).toEqual([
      1, 1,
    ]);
  });

  it('is refused if its CronJob has not opted in', async () => {
    const stage = await (await RuleStage.of([RUNBOOK], { allows: 'true' })).fire().run(40);
    expect([stage.records, stage.incident.reason]).toEqual([[], 'Protected']);
  });

  it.each([
    ['holds again', 'Succeeded'],
    ['is deleted', 'Inconclusive'],
  ])('follows an invariant on a metric, which %s', async (how, phase) => {
    const [[{ spec }, cronJob], [invariant]] = [
      example('filling-volume/rule'),
      example('filling-volume/invariant'),
    ] as Json;
    const rules = await RuleStage.of(spec.actions, { policy: { triggers: spec.triggers } });
    const { stage } = rules;
    const { server, telemetry, clock, cluster } = stage;
    server.put(CRON_JOBS, cronJob);
    server.put(ours('invariantspecs'), {
      ...invariant,
      spec: invariantSpecSchema(registered.invariants).parse(invariant.spec),
    });
    stage.telemetry = () => {
      telemetry();
      const free = rules.created.length > 0 ? 90 : 10;
      const body = volumeMetrics(
        cluster.podsOf('web').map(({ name }) => name),
        free,
        clock.wallMs(),
      );
      return [
        { signal: 'metrics', contentType: 'json', body: Buffer.from(JSON.stringify(body)) },
      ] as Json;
    };
    expect((await stage.run(55)).records).toEqual([]);
    await until(stage, 'Verifying');
    if (how === 'is deleted') server.remove(ours('invariantspecs'), invariant.metadata);
    await until(stage, phase);
    expect([
      stage.records.map(({ status }) => status.phase),
      server.peek(ours('incidents')).length,
    ]).toEqual([[phase], 1]);
  });

  it.each(ofLength(['deleted'], ['kept', 'deleted']))(
    'never creates its Job twice, after a kill at any write, if Jobs are %s',
    async (jobs) => {
      const counts: number[] = [];
      for (let [last, isKilled] = [1, true]; isKilled; last += 1) {
        const rules = await RuleStage.of([RUNBOOK]);
        const { stage } = rules;
        let writes = 0;
        rules.job = 'Fails';
        stage.afterWrite = ({ resource }) => {
          if (!['healingactions', 'jobs'].includes(resource) || ++writes !== last) return;
          stage.kill();
          for (const { metadata } of jobs === 'kept' ? [] : stage.server.peek(JOBS))
            stage.server.remove(JOBS, metadata);
        };
        await ended(rules.fire());
        expect([stage.records.length, stage.incident.state]).toEqual([1, 'Escalated']);
        counts.push(rules.created.length);
        isKilled = writes > last;
      }
      // The third write announces the request, after which nobody can know whether it was sent.
      expect(counts).toEqual([1, 1, 0, 1, 1, 1]);
    },
  );
});
