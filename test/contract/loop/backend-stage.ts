// SPDX-License-Identifier: Apache-2.0
/** `web` calls `db` without traces. Its requests are counted every 30 s, and the counts do not tell its pods apart. */
import { onTestFinished } from 'vitest';
import { PodLogs } from '../../model/pod-logs.ts';
import type { RunningPod } from '../../soak/cluster/kubelet.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { deployment, service } from './chart-stage.ts';
import { ours, type RevertStage, SERVICES } from './revert-stage.ts';
import { trialStage } from './trial-stage.ts';

const attributesOf = (all: object) =>
  Object.entries(all).map(([key, value]) => ({ key, value: { stringValue: `${value}` } }));

const metricsOf = (pod: RunningPod, nowMs: number, failed: number | undefined, cores?: number) => {
  const fromMs = Math.max(nowMs - 30_000, pod.process?.startedMs ?? 0);
  const times = { startTimeUnixNano: `${fromMs}000000`, timeUnixNano: `${nowMs}000000` };
  const dataPoints = Object.entries(
    failed === undefined ? {} : { 200: 60 - failed, 500: failed },
  ).map(([status, count]) => ({
    ...times,
    count,
    sum: count / 50,
    explicitBounds: [0.1],
    bucketCounts: [count, 0],
    attributes: attributesOf({ 'http.request.method': 'GET', 'http.response.status_code': status }),
  }));
  const mebibytes = nowMs - (pod.process?.startedMs ?? nowMs) < 10_000 ? 3 : 80;
  const metrics = [
    {
      name: 'http.server.request.duration',
      unit: 's',
      histogram: { aggregationTemporality: 1, dataPoints },
    },
    {
      name: 'container.memory.working_set',
      unit: 'By',
      gauge: { dataPoints: [{ ...times, asDouble: mebibytes * 2 ** 20 }] },
    },
    ...(cores === undefined || nowMs % 30_000 !== 0 ? [] : [cores]).map((each) => ({
      name: 'container.cpu.time',
      unit: 's',
      sum: {
        aggregationTemporality: 1,
        isMonotonic: true,
        dataPoints: [{ ...times, asDouble: 30 * each }],
      },
    })),
  ];
  const attributes = attributesOf({
    'k8s.namespace.name': 'shop',
    'k8s.pod.name': pod.name,
    'k8s.container.name': 'app',
  });
  return { resource: { attributes }, scopeMetrics: [{ metrics }] };
};

/** The address of `db` is in a Secret that both read. That of `pooler`, if there is one, is there too. */
const install = (web: Json, server: RevertStage['server'], hasPooler: boolean): void => {
  const [db, pooler, docs] = ['db', 'pooler', 'docs'].map((name) => deployment(name, '1', []));
  const containerOf = ({ spec }: Json) => spec.template.spec.containers[0];
  for (const each of [web, db]) containerOf(each).envFrom.push({ secretRef: { name: 'login' } });
  containerOf(pooler).env = [{ name: 'DB_HOST', value: 'db' }];
  containerOf(db).volumeMounts = [{ name: 'data', mountPath: '/data' }];
  db.spec.template.spec.volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'rows' } }];
  containerOf(web).volumeMounts = [{ name: 'settings', mountPath: '/etc/web' }];
  web.spec.template.spec.volumes = [{ name: 'settings', configMap: { name: 'web' } }];
  for (const each of [db, docs, ...(hasPooler ? [pooler] : [])]) {
    server.put(DEPLOYMENTS, each);
    server.put(SERVICES, service(each.metadata.name, each === docs ? 80 : 5432));
  }
};

export const backendStage = async ({
  hasPooler = false,
  hasStrayErrors = true,
  usualCores,
  readsLogs = true,
  adjust,
  policy,
  replicas = 3,
  strategy,
  kind,
  notifier,
}: Json = {}) => {
  const logs = new PodLogs();
  /** What a pod logs with each request; `undefined`: it works. */
  const faults: Record<string, (pod: RunningPod) => string | undefined> = {};
  /** The CPU use of each workload's pods. Without an entry, it is not measured. */
  const cores: Record<string, (pod: RunningPod) => number> = { ...usualCores };
  /** The share of a workload's requests that fail, where that is not the share of its pods with a fault. */
  const shares: Record<string, () => number> = {};
  const failed = new Map<string, number>();
  const countOf = (name: string, nowMs: number): number | undefined => {
    if (nowMs % 30_000 !== 0 || !['web', 'docs'].includes(name)) return undefined;
    const count = Math.round(failed.get(name) ?? 0);
    failed.delete(name);
    return count;
  };
  const second = ({ cluster, clock }: RevertStage, name: string) => {
    const [pods, nowMs] = [cluster.podsOf(name).filter(({ process }) => process), clock.wallMs()];
    for (const pod of pods) {
      const line = faults[name]?.(pod);
      if (hasStrayErrors && nowMs % 7_000 === 0)
        logs.write(pod, nowMs, 'ERROR authentication failed for a visitor');
      logs.write(pod, nowMs, line || 'INFO done');
    }
    const failing = pods.filter((pod) => faults[name]?.(pod) !== undefined);
    const share = shares[name]?.() ?? failing.length / (pods.length || 1);
    failed.set(name, (failed.get(name) ?? 0) + 2 * share);
    const count = countOf(name, nowMs);
    return nowMs % 10_000 === 0
      ? pods.map((pod) => metricsOf(pod, nowMs, count, cores[name]?.(pod)))
      : [];
  };
  const stage = await trialStage({
    replicas,
    strategy,
    kind,
    policy: { verify: { initialDelay: '30s', window: '90s' }, ...policy },
    adjust: (web: Json, server: RevertStage['server']) => {
      install(web, server, hasPooler);
      adjust?.(web.spec.template.spec.containers[0]);
    },
    prepare: (own: RevertStage) => {
      own.surroundings = {
        ...(readsLogs && { readPodLog: logs.read }),
        ...(notifier && { notifier }),
      };
      own.telemetry = () => {
        const resourceMetrics = ['web', 'db', 'docs', 'pooler'].flatMap((name) =>
          second(own, name),
        );
        const body = Buffer.from(JSON.stringify({ resourceMetrics }));
        return resourceMetrics.length === 0
          ? []
          : ([{ signal: 'metrics', contentType: 'json', body }] as Json);
      };
    },
  });
  onTestFinished(() => stage.kill());
  await stage.run(180);
  const release = (name: string): void => {
    const template = structuredClone(stage.cluster.templateOf(name));
    template.spec.containers[0].args = ['--mode=2'];
    stage.cluster.edit(name, { template }, 'helm');
  };
  const diagnoses = (): Json[] =>
    stage.server.peek(ours('incidents')).map(({ status }) => status?.diagnosis);
  const requests = () =>
    stage.records.map(
      ({ spec, status }) => `${spec.step.name} ${spec.workload.name} ${status.phase}`,
    );
  return { stage, faults, shares, cores, logs, release, diagnoses, requests };
};
