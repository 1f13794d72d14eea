// SPDX-License-Identifier: Apache-2.0
// What a rule must know before it runs without approval.
import { describe, expect, it } from 'vitest';
import { type GrafanaForm, grafanaAlert } from '../../fixtures/grafana-alerts.ts';
import { say } from '../../model/people.ts';
import { DEPLOYMENTS, type Json, timestamp } from '../../soak/cluster/objects.ts';
import { ours, type RevertStage, WEB } from './revert-stage.ts';
import { RESTART, RUNBOOK, RuleStage } from './rule-stage.ts';

const STEP = { name: 'fix', triggers: ['stuck'], mode: 'Auto' };
const MORE = { ...STEP, addReplicas: { by: 1, every: '30s', maxReplicas: 6 } };
const BY_LABEL = { triggers: [{ name: 'stuck', alert: { matchLabels: { remedy: 'fix' } } }] };
const LABELS = { deployment: 'web', remedy: 'fix' };

const holdOf = ({ server }: RevertStage): Json => server.peek(ours('replicaholds'))[0];
const scaling = (stage: RevertStage) => [
  stage.get(DEPLOYMENTS).spec.replicas,
  holdOf(stage).status.phase,
];
const answer = (stage: RevertStage, decision: 'Approve' | 'Reject' = 'Approve') =>
  say(stage.server, holdOf(stage), { request: holdOf(stage).status.approval.request, decision });

const withLimits = ({ spec }: Json) => {
  spec.template.spec.containers[0].resources = {
    requests: { cpu: '10m', memory: '64Mi' },
    limits: { cpu: '1', memory: '256Mi' },
  };
};

describe('an alert whose query has no result', () => {
  const fire = async (rules: RuleStage, form: GrafanaForm, labels: Json = LABELS) =>
    rules.fire(await grafanaAlert(form, labels, rules.stage.clock.wallMs()));

  it.each<[GrafanaForm, object]>([
    ['DatasourceError', RESTART],
    ['DatasourceNoData', RUNBOOK],
    ['Alerting (NoData)', { ...STEP, restart: {} }],
    ['Alerting (Error, KeepLast)', { ...STEP, raiseLimit: { maxCpu: '2' } }],
  ])('%s opens an Incident, and %j asks', async (form, step) => {
    const rules = await RuleStage.of([step], { policy: BY_LABEL, adjust: withLimits });
    const stage = await (await fire(rules, form)).run(45);
    expect(stage.records[0]?.spec.approvalCase?.reasons).toContain('UnknownAlert');
    expect(stage.action.phase).toBe('AwaitingApproval');
  });

  it('adds replicas once for each approval', async () => {
    const stage = await fire(await RuleStage.of([MORE], { policy: BY_LABEL }), 'DatasourceNoData');
    expect(scaling(await stage.run(45))).toEqual([2, 'AwaitingApproval']);
    answer(stage);
    expect(scaling(await stage.run(120))).toEqual([3, 'AwaitingApproval']);
  });

  it('does not hold up a true alert beside it', async () => {
    const rules = await RuleStage.of([RESTART], { policy: BY_LABEL });
    await fire(rules, 'DatasourceError');
    const stage = await rules.fire({ labels: LABELS }, 'other').run(45);
    expect(stage.records.map(({ spec }) => spec.mode)).toEqual(['Auto']);
  });

  // The first is grafana/grafana#105571: the alert is resolved when its data stops, although its fault goes on.
  it.each<[GrafanaForm, object, object]>([
    ['DatasourceNoData', {}, {}],
    ['DatasourceError', BY_LABEL, LABELS],
    ['Alerting (NoData, KeepLast)', {}, LABELS],
  ])('is neither cure nor failure when %s replaces the alert', async (form, policy, labels) => {
    const rules = await RuleStage.of([RESTART, RUNBOOK], { policy });
    const stage = rules.fire({ labels: LABELS });
    await stage.run(200, () => stage.action?.phase === 'Verifying');
    await fire(rules, form, labels);
    await stage.run(1_200, () => stage.action.finishedAt);
    expect(rules.results).toEqual(['restart Inconclusive TooFewSamples']);
    expect(stage.incident.state).not.toBe('Resolved');
  });

  it('gives no credit to an approved action when the query works again', async () => {
    const rules = await RuleStage.of([RESTART]);
    const stage = await (await fire(rules, 'Alerting (Error)')).run(45);
    say(stage.server, stage.records[0]);
    await stage.run(200, () => stage.action.phase === 'Verifying');
    expect(stage.action.phase, stage.action.message).toBe('Verifying');
    rules.alerts?.clear();
    await stage.run(1_200, () => stage.action.finishedAt && stage.incident.outcome);
    expect(rules.results).toEqual(['restart Inconclusive SignalCleared']);
    expect(stage.incident.outcome).not.toBe('Healed');
  });
});

describe('addReplicas', () => {
  const mount = (source: object, readOnly = false) => ({
    pod: { volumes: [{ name: 'data', ...source }] },
    container: { volumeMounts: [{ name: 'data', mountPath: '/data', readOnly }] },
  });
  const claim = (claimName: string) => mount({ persistentVolumeClaim: { claimName } });
  const RECREATE = { strategy: { type: 'Recreate' } };
  const NO_SURGE = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 0, maxUnavailable: 1 } };

  it.each<[string, Json, boolean]>([
    ['one plain replica', {}, true],
    ['a claim for several nodes', claim('ReadWriteMany'), true],
    ['a hostPath that it only reads', mount({ hostPath: { path: '/etc' } }, true), true],
    ['two replicas and Recreate', { spec: { ...RECREATE, replicas: 2 } }, true],
    ['one replica and Recreate', { spec: RECREATE }, false],
    ['one replica and no surge', { spec: { strategy: NO_SURGE } }, false],
    ['a claim for one node', claim('ReadWriteOnce'), false],
    ['a claim that cannot be read', { ...claim('ReadWriteMany'), isDenied: true }, false],
    ['a writable hostPath', mount({ hostPath: { path: '/srv' } }), false],
    ['a disk', mount({ iscsi: {} }), false],
    ['a host port', { container: { ports: [{ containerPort: 80, hostPort: 80 }] } }, false],
    ["the node's network", { pod: { hostNetwork: true } }, false],
    ['a data store', { container: { image: 'redis:7' } }, false],
  ])('with %s', async (_, { spec, pod, container, isDenied }, runsAlone) => {
    const adjust = (workload: Json, server: RevertStage['server']) => {
      Object.assign(workload.spec, { replicas: 1 }, spec);
      Object.assign(workload.spec.template.spec, pod);
      Object.assign(workload.spec.template.spec.containers[0], container);
      for (const name of ['ReadWriteOnce', 'ReadWriteMany'])
        server.put(
          { group: '', resource: 'persistentvolumeclaims' },
          { metadata: { ...WEB, name }, spec: { accessModes: [name] } },
        );
    };
    const rules = await RuleStage.of([MORE], { adjust });
    rules.stage.isDenied = ({ resource }) => isDenied && resource === 'persistentvolumeclaims';
    const [replicas, phase] = scaling(await rules.fire().run(45));
    expect([replicas > (spec?.replicas ?? 1), phase]).toEqual(
      runsAlone ? [true, 'Holding'] : [false, 'AwaitingApproval'],
    );
  });

  const withCrashingPods = async (options?: object) => {
    const rules = await RuleStage.of([MORE], options);
    rules.stage.crashes = () => true;
    return rules.fire();
  };

  it('adds no more while the added pods crash, also after a restart of the operator', async () => {
    const stage = await withCrashingPods();
    expect(scaling(await stage.run(100))).toEqual([3, 'AwaitingApproval']);
    stage.kill();
    expect(scaling(await stage.run(200))).toEqual([3, 'AwaitingApproval']);
    answer(stage);
    expect(scaling(await stage.run(120))).toEqual([4, 'AwaitingApproval']);
  });

  it('does not take an approval of the rule for one of pods that crash', async () => {
    const stage = await (await withCrashingPods({ trust: {} })).run(45);
    answer(stage);
    expect(scaling(await stage.run(150))).toEqual([3, 'AwaitingApproval']);
  });

  it.each([
    [undefined, [6, 'Holding']],
    ['Reject', [3, 'Blocked']],
  ] as const)('once slow pods are Ready, after the decision %s', async (decision, expected) => {
    const rules = await RuleStage.of([MORE]);
    rules.stage.startS = () => 120;
    const stage = await rules.fire().run(90);
    expect(scaling(stage)[0]).toBe(3);
    if (decision) answer(stage, decision);
    expect(scaling(await stage.run(450))).toEqual(expected);
  });
});

describe('a higher memory limit after an OOM kill', () => {
  const inMemory = (emptyDir: object) => (workload: Json) => {
    const { spec } = workload.spec.template;
    spec.volumes = [{ name: 'tmp', emptyDir: { medium: 'Memory', ...emptyDir } }];
    spec.containers[0].volumeMounts = [{ name: 'tmp', mountPath: '/tmp' }];
  };
  const METRICS = { group: 'metrics.k8s.io' };

  it.each<[string, Json, boolean]>([
    ['near its limit', { mib: 240 }, true],
    ['near its limit, with unread Events', { mib: 240, isDenied: true }, true],
    ['with a small volume in memory', { mib: 240, adjust: inMemory({ sizeLimit: '1Mi' }) }, true],
    ['after a peak on two nodes', { mib: 80, pods: 2 }, true],
    ['with a volume in memory', { mib: 240, adjust: inMemory({}) }, false],
    ['with SystemOOM', { mib: 240, hasEvent: true }, false],
    // kubernetes/kubernetes#53669: a full node kills containers, and no Event says so.
    ['far below its limit on one node', { mib: 80 }, false],
    ['on two nodes, with unread Events', { mib: 80, pods: 2, isDenied: true }, false],
    ['on two nodes that are nearly full', { mib: 80, pods: 2, nodeUsage: '57.4Gi' }, false],
  ])('%s', async (_, given, runsAlone) => {
    const { mib, pods = 1, adjust, hasEvent, isDenied, nodeUsage = '8Gi' } = given;
    const rules = await RuleStage.of([{ ...STEP, raiseLimit: { maxMemory: '1Gi' } }], {
      adjust: (workload: Json) => [withLimits(workload), adjust?.(workload)],
    });
    const { stage } = rules;
    const { server, clock } = stage;
    stage.isDenied = ({ resource }) => isDenied && resource === 'events';
    const killed = stage.cluster.podsOf('web').slice(0, pods);
    await stage.run(90, () => {
      for (const { name, nodeName } of stage.cluster.podsOf('web')) {
        server.put({ ...METRICS, resource: 'pods' }, {
          metadata: { ...WEB, name },
          timestamp: timestamp(clock.wallMs()),
          containers: [{ name: 'app', usage: { memory: `${mib}Mi` } }],
        } as Json);
        server.put({ ...METRICS, resource: 'nodes' }, {
          metadata: { name: nodeName },
          usage: { memory: nodeUsage },
        } as Json);
      }
    });
    for (const pod of killed) pod.kill('OOMKilled', 137);
    if (hasEvent)
      server.put({ group: '', resource: 'events' }, {
        metadata: { namespace: 'default', name: 'oom' },
        involvedObject: { kind: 'Node', name: killed[0]?.nodeName },
        reason: 'SystemOOM',
        lastTimestamp: timestamp(clock.wallMs()),
      } as Json);
    await stage.run(30);
    await rules.fire().run(60, () => stage.action);
    expect(
      stage.records.map(({ spec }) => spec.approvalCase?.reasons),
      stage.incident.message,
    ).toEqual([runsAlone ? undefined : ['OtherCause']]);
  });
});
