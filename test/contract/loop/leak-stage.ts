// SPDX-License-Identifier: Apache-2.0
/** Adds growing memory, both of its sources, OOM kills and an approver to a {@link RevertStage}. */
import { say } from '../../model/people.ts';
import type { RunningPod } from '../../soak/cluster/kubelet.ts';
import { type Json, NODES } from '../../soak/cluster/objects.ts';
import { START_MS } from '../../soak/episode.ts';
import { type RevertStage, WEB } from './revert-stage.ts';
import { trialStage } from './trial-stage.ts';

const MIB = 2 ** 20;
const METRICS = { group: 'metrics.k8s.io', resource: 'pods' };

const sampleOf = ({ name, object }: RunningPod, memory: Record<string, number>, nowMs: number) => ({
  resource: {
    attributes: Object.entries({
      'k8s.namespace.name': WEB.namespace,
      'k8s.pod.name': name,
      'k8s.pod.uid': object.metadata.uid,
      'k8s.container.name': 'app',
    }).map(([key, stringValue]) => ({ key, value: { stringValue } })),
  },
  scopeMetrics: [
    {
      metrics: Object.entries(memory).map(([kind, asInt]) => ({
        name: `container.memory.${kind}`,
        unit: 'By',
        gauge: { dataPoints: [{ timeUnixNano: `${nowMs}000000`, asInt }] },
      })),
    },
  ],
});

const putNodeMetrics = ({ server, clock }: RevertStage): void => {
  for (const { metadata } of server.peek(NODES))
    server.put({ ...METRICS, resource: 'nodes' }, {
      metadata: { name: metadata.name },
      timestamp: new Date(clock.wallMs()).toISOString(),
      usage: { memory: '2Gi' },
    } as Json);
};

/** Each process would reach its limit after `fullS`, but stops at the share `top` of it. `shareAt` replaces that course. */
export const leakStage = async (options: Json) => {
  const {
    fullS = 480,
    top = Infinity,
    shareAt = (ageS: number) => Math.min(top, 0.2 + (0.8 * ageS) / fullS),
    sampleS = 10,
    startS = 3,
    approves = true,
    answersAfterS = 0,
    steps = [],
    policy,
    /** The samples that are sent, for the process's own memory and its page cache. */
    samples = (rss: number, cache: number) => ({ working_set: rss + cache, rss }),
    cacheShareAt = () => 0,
  } = options;
  const sendsEveryMs = samples ? 1_000 * sampleS : Infinity;
  const [kills, asked] = [[] as string[], new Set<string>()];
  /** All pods so far, in the order in which they started. */
  const pods: RunningPod[] = [];
  const samplesOf = ({ cluster, clock, server }: RevertStage) =>
    cluster.podsOf('web').flatMap((pod) => {
      if (pod.process === null) return [];
      const nowMs = clock.wallMs();
      if (!pods.includes(pod)) pods.push(pod);
      const ageS = (nowMs - pod.process.startedMs) / 1_000;
      const share = shareAt(ageS, { nowS: nowMs / 1_000, podIndex: pods.indexOf(pod) });
      const bytes = Math.round(256 * MIB * (share + 0.001 * Math.sin(nowMs)));
      const freeBytes = MIB * Number.parseInt(pod.limits.memory, 10) - bytes;
      const cache = Math.round(
        Math.max(0, Math.min(256 * MIB * cacheShareAt(ageS), freeBytes - MIB)),
      );
      if (freeBytes <= 0) {
        kills.push(pod.name);
        pod.kill('OOMKilled', 137);
      }
      if (nowMs % 15_000 === 0)
        server.put(METRICS, {
          metadata: { ...WEB, name: pod.name },
          timestamp: new Date(nowMs).toISOString(),
          containers: [{ name: 'app', usage: { memory: `${bytes + cache}` } }],
        } as Json);
      return nowMs % sendsEveryMs === 0 ? sampleOf(pod, samples(bytes, cache), nowMs) : [];
    });
  const answer = ({ records, clock, server }: RevertStage): void => {
    for (const record of records.filter(({ metadata }) => !asked.has(metadata.name))) {
      if (record.status?.phase !== 'AwaitingApproval') continue;
      const ageMs = clock.wallMs() - Date.parse(record.metadata.creationTimestamp);
      if (answersAfterS > 0 && ageMs < 1_000 * answersAfterS) continue;
      asked.add(record.metadata.name);
      if (approves) say(server, record);
    }
  };
  const prepare = (own: RevertStage): void => {
    options.prepare?.(own);
    own.startS = () => startS;
    own.telemetry = () => {
      answer(own);
      const resourceMetrics = samplesOf(own);
      if (own.clock.wallMs() % 15_000 === 0) putNodeMetrics(own);
      const body = new TextEncoder().encode(JSON.stringify({ resourceMetrics })).buffer;
      return resourceMetrics.length > 0
        ? ([{ signal: 'metrics', contentType: 'json', body }] as Json)
        : [];
    };
  };
  const stage = await trialStage({
    ...options,
    prepare,
    policy: {
      triggers: [{ name: 'leak', memoryLeak: {} }],
      actions: [{ name: 'restart', restart: {}, settle: options.settle }, ...steps],
      verify: undefined,
      ...policy,
    },
  });
  /** Runs until so many seconds after the first pods were created. */
  const until = async (seconds: number) => {
    await stage.run(seconds - (stage.clock.wallMs() - START_MS) / 1_000);
    const evictions = stage.writes.filter(({ subresource }) => subresource === 'eviction').length;
    return { evictions, kills: kills.length, requests: asked.size };
  };
  return { stage, until };
};
