// SPDX-License-Identifier: Apache-2.0
/** Adds a trial step, further workloads and traces to a {@link RevertStage}. */
import { RELEASED } from '../../../src/base/domain/cluster/marks.ts';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { seedOf } from '../../../src/theory/series/random.ts';
import { bodyOf, span } from '../../bench/rca/stage.ts';
import type { RunningPod } from '../../soak/cluster/kubelet.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { RevertStage, SERVICES, WEB } from './revert-stage.ts';

/** @param options `others` are copies of `web` with one replica */
export const trialStage = ({
  replicas = 2,
  kind = 'Deployment',
  step = {},
  others = [],
  policy,
  adjust,
  strategy,
  prepare,
}: Json = {}) =>
  RevertStage.healthy({
    strategy,
    prepare,
    adjust: (workload: Json, server: RevertStage['server']) => {
      for (const name of others) {
        const copy = JSON.parse(JSON.stringify(workload).replaceAll('"web"', `"${name}"`));
        server.put(DEPLOYMENTS, { ...copy, spec: { ...copy.spec, replicas: 1 } });
        server.put(SERVICES, {
          metadata: copy.metadata,
          spec: { selector: { app: name }, ports: [{ port: 80 }] },
        });
      }
      workload.kind = kind;
      workload.spec.template.spec.volumes = [];
      workload.spec.replicas = replicas;
      adjust?.(workload, server);
    },
    policy: {
      triggers: [
        { name: 'outage', unavailable: { after: '10s' } },
        { name: 'crashes', crashLoop: {} },
        { name: 'errors', errorRate: {} },
        { name: 'queries', slowQuery: {} },
        { name: 'slow', latency: {} },
      ],
      actions: [
        { name: 'back', rollback: {} },
        { name: 'restart', restart: {} },
        { name: 'undo', revert: { healthyFor: '20s' } },
        { name: 'try', restartWorkload: step, settle: '30s' },
      ],
      ...policy,
    },
  });

/** Makes the present pods fail their readiness probes, and returns them. */
export const freeze = ({ cluster, clock }: RevertStage, name = 'web'): readonly RunningPod[] => {
  for (const { process } of cluster.podsOf(name)) process!.frozenMs = clock.wallMs();
  return cluster.podsOf(name);
};

/** Counts the pods of `web`. */
export const census = ({ cluster }: RevertStage, old: readonly RunningPod[]) => {
  const pods = cluster.podsOf('web');
  const kept = pods.filter((pod) => old.includes(pod)).length;
  const detached = pods.filter(({ object }) => object.metadata.annotations?.[RELEASED]).length;
  return { old: kept, new: pods.length - kept, detached };
};

/** What a pod of `web` does with a request. */
export interface Response {
  readonly fails?: boolean;
  readonly hangs?: boolean;
  /** What the caller reports if there is no response. */
  readonly error?: string;
  /** The message of an error in its own code. */
  readonly thrown?: string;
  readonly ms?: number;
  /** Why it gets no connection. As with pg, only the span of the request has the message. */
  readonly sql?: string;
}

const HTTP = { 'http.request.method': 'GET', 'server.address': 'web' };
const SQL = { 'db.system.name': 'postgresql', 'server.address': 'db' };

/** Two requests a second go from `front` to a random endpoint of `web`, which queries `db`. */
export const withTraffic = async (stage: RevertStage, isWebTraced = true) => {
  const { cluster, clock } = stage;
  const traffic = { respond: (_: RunningPod): Response => ({}), reaches: (_: RunningPod) => true };
  const request = (endMs: number) => {
    const pods = cluster.podsOf('web').filter((pod) => pod.isEndpoint && traffic.reaches(pod));
    const pod = pods[(seedOf(`${endMs} to`) >>> 8) % pods.length];
    const {
      hangs,
      error = 'request timed out',
      sql = '',
      thrown = sql,
      fails = hangs || thrown !== '',
      ms = hangs ? 4_000 : 20,
    }: Response = pod ? traffic.respond(pod) : { hangs: true };
    const at = (depth: number) => ({
      traceId: `${endMs}`.padStart(32, '0'),
      spanId: `${depth + 1}`.repeat(16),
      parentSpanId: depth === 0 ? '' : `${depth}`.repeat(16),
      name: 'GET /orders',
      kind: depth % 2 === 1 ? SPAN_KIND.client : SPAN_KIND.server,
      startMs: endMs - (depth === 3 && sql === '' ? 2 : ms),
      endMs,
      isFailed: depth === 3 ? sql !== '' : fails,
    });
    const front = { service: 'front', pod: cluster.podsOf('front')[0]!.name };
    const web = { service: 'web', pod: pod?.name ?? '' };
    const call = hangs
      ? { attributes: HTTP, error }
      : { attributes: { ...HTTP, 'http.response.status_code': fails ? '500' : '200' } };
    const own = [
      span(web, { ...at(2), error: thrown }),
      span(web, {
        ...at(3),
        name: 'pg-pool.connect',
        attributes: SQL,
        error: sql && 'PostgreSQL error',
      }),
    ];
    return [
      span(front, at(0)),
      span(front, { ...at(1), ...call }),
      ...(isWebTraced && !hangs ? own : []),
    ];
  };
  const spans: ReturnType<typeof span>[] = [];
  stage.telemetry = () => {
    spans.push(...[500, 0].flatMap((ms) => request(clock.wallMs() - ms)));
    if (clock.wallMs() % 5_000 !== 0) return [];
    return [
      {
        signal: 'traces',
        contentType: 'json',
        body: bodyOf('traces', spans.splice(0), WEB.namespace),
      },
    ] as Json;
  };
  await stage.run(200);
  return traffic;
};
