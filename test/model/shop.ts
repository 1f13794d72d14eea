// SPDX-License-Identifier: Apache-2.0
/**
 * A small world for the protocol: namespace `shop`, Deployment `web` of three replicas of which the
 * first leaks, a policy that restarts it, and telemetry that says so. Time is virtual.
 */
import { DETECTORS } from '../../src/analysis/registry.ts';
import type {
  ResourceMetrics,
  ResourceSample,
} from '../../src/analysis/windows/resource-metrics.ts';
import type { HealingAction } from '../../src/api/healing-action.ts';
import { type Mode, policySpecSchema } from '../../src/api/healing-policy.ts';
import type { Plan } from '../../src/base/domain/actions/healing.ts';
import type { Evidence } from '../../src/base/domain/evidence/evidence.ts';
import type { Analysis } from '../../src/base/domain/messages/analysis.ts';
import { restart } from '../../src/control/healing/actions/restart/action.ts';
import type { Action } from '../../src/control/healing/execute/action.ts';
import { parseHealingAction } from '../../src/kubernetes/objects/parse-kinds.ts';
import { ModelApiServer, type ModelObject, PODS } from '../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import { answerBy } from './answer-by.ts';
import { contrastAgainst, disturbanceAt } from './disturbances.ts';
import { approveAll, installAdmission } from './people.ts';
import { CONTAINER, ModelWorkload, type WorkloadOptions } from './workload.ts';

const MIB = 2 ** 20;
const LIMIT_BYTES = 256 * MIB;
const SLOPE_BYTES_PER_SECOND = 0.15 * MIB;
/** Telemetry comes every second, metrics.k8s.io every ten. */
const SAMPLE_MS = 1_000;
const METRICS_MS = 10_000;
/** How old the world is when a test begins, in ms: the leak has been seen for as long. */
const AGE_MS = 120_000;

/** Where records live. */
export const ACTIONS = { group: 'homeostat.dev', resource: 'healingactions' } as const;
/** Where policies live. */
export const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' } as const;
/** Where PodDisruptionBudgets live. */
export const BUDGETS = { group: 'policy', resource: 'poddisruptionbudgets' } as const;

/** A policy that evicts at once: an action of one write. */
export const EVICT_FIRST = {
  policy: {
    actions: [{ name: 'restart', restart: { order: 'EvictFirst' }, timeout: '10m', settle: '30s' }],
  },
} as const;

/** What may differ from the usual shop. */
export interface ShopOptions {
  /** What the policy wants done; a restart when left out. */
  readonly action?: Action;
  /** In mode Approve somebody approves whatever is asked. */
  readonly mode?: Mode;
  readonly workload?: Partial<WorkloadOptions>;
  readonly policy?: Readonly<Record<string, unknown>>;
  /** Bytes per second by which the replacement grows; 0: it is cured. */
  readonly replacementSlope?: number;
}

const paramsOf = ({ id }: Action, { workload }: ShopOptions) => {
  // This world has no change log, so no ConfigMap counts as read.
  if (id === 'rollback') return { unreadConfigMaps: 'Allow' };
  return id === 'restart' && workload?.kind === 'StatefulSet' ? { stateful: 'Allow' } : {};
};

const spec = ({ action = restart, ...options }: ShopOptions) =>
  policySpecSchema({ detectors: DETECTORS, actions: [action] }).parse({
    mode: options.mode ?? 'Auto',
    targets: [{ name: 'web', kind: options.workload?.kind ?? 'Deployment', resourceName: 'web' }],
    triggers: [
      {
        name: 'leak',
        detector: { type: 'MemoryLeak', params: { horizon: '60s', resolution: '2s' } },
      },
    ],
    actions: [
      { name: 'restart', [action.id]: paramsOf(action, options), timeout: '10m', settle: '30s' },
    ],
    safety: { minHealthy: 1 },
    verify: { initialDelay: '5s', window: '20s', interval: '2s', minSamples: 5 },
    ...options.policy,
  });

/** The world. */
export class Shop {
  readonly clock = new VirtualClock();
  readonly server = new ModelApiServer(this.clock);
  readonly web: ModelWorkload;
  readonly policyUid: string;
  readonly action: Action;
  /** The pod that leaks. */
  readonly target: ModelObject;
  readonly #replacementSlope: number;
  /** Uids of the pods that an eviction has ended, as the pods themselves say. */
  readonly disrupted = new Set<string>();
  /** False: telemetry is silent. */
  isTelling = true;

  private constructor(options: ShopOptions) {
    this.#replacementSlope = options.replacementSlope ?? 0;
    this.action = options.action ?? restart;
    this.server.put({ group: '', resource: 'namespaces' }, { metadata: { name: 'shop' } });
    const policy = this.server.put(POLICIES, {
      apiVersion: 'homeostat.dev/v1alpha1',
      kind: 'HealingPolicy',
      metadata: { name: 'web-leaks', namespace: 'shop' },
      spec: spec(options),
    });
    this.policyUid = policy.metadata.uid;
    this.web = new ModelWorkload(this.server, this.clock, {
      kind: 'Deployment',
      namespace: 'shop',
      name: 'web',
      replicas: 3,
      memoryLimitBytes: LIMIT_BYTES,
      memoryBytes: ({ uid, ageMs }) => this.#memory(uid, ageMs),
      // What is rolled back is a release that never gets Ready.
      ...(this.action.id === 'rollback' && { readyDelayMs: Number.POSITIVE_INFINITY }),
      ...options.workload,
    });
    this.server.onChange(({ resource, object }) => {
      const conditions: readonly { type: string }[] = object.status?.conditions ?? [];
      const isDisrupted = conditions.some(({ type }) => type === 'DisruptionTarget');
      // The condition alone proves nothing: it is written before the deletion.
      const isDeleting = object.metadata.deletionTimestamp !== undefined;
      if (resource === 'pods' && isDisrupted && isDeleting) this.disrupted.add(object.metadata.uid);
    });
    if (options.mode === 'Approve') {
      installAdmission(this.server);
      approveAll(this.server, this.clock);
    }
    if (this.action.id === 'rollback') this.web.rollOut();
    const [target] = this.web.pods();
    if (target === undefined) throw new Error('the workload has no pod');
    this.target = target;
  }

  /** Opens a shop whose first replica has leaked for two minutes. */
  static async open(options: ShopOptions = {}): Promise<Shop> {
    const shop = new Shop(options);
    await shop.clock.advance(AGE_MS);
    if (shop.action.id === 'resize') shop.#addNode();
    return shop;
  }

  /** A resize takes only memory that the node is known to have. */
  #addNode(): void {
    const metadata = { name: 'node-1' };
    const timestamp = new Date(this.clock.wallMs()).toISOString();
    const status = { allocatable: { memory: '16Gi' } };
    this.server.put({ group: '', resource: 'nodes' }, { metadata, status });
    const metrics = { metadata, timestamp, usage: { memory: '2Gi' } };
    this.server.put({ group: 'metrics.k8s.io', resource: 'nodes' }, metrics);
  }

  /** Every record, in order of creation. */
  records(): readonly HealingAction[] {
    return this.server.all(ACTIONS).map((raw) => {
      const record = parseHealingAction(raw);
      if (record === null) throw new Error(`unreadable record ${raw.metadata.name}`);
      return record;
    });
  }

  /** Accepted evictions without dry run, as the audit log has them: one pod uid each. */
  evictions(): readonly string[] {
    return this.server.audit
      .filter(
        ({ request, status }) =>
          request.subresource === 'eviction' && request.dryRun !== true && status < 300,
      )
      .map(({ request }) => {
        const body = request.body as {
          deleteOptions?: { preconditions?: { uid?: string } };
        };
        return body.deleteOptions?.preconditions?.uid ?? `name ${request.name}`;
      });
  }

  /** The plan to restart the leaking pod, with evidence of now. */
  plan(overrides: Partial<Plan> = {}): Plan {
    const evidence = this.#evidence();
    return {
      policyUid: this.policyUid,
      incident: 'memory-leak-web',
      step: { index: 0, name: 'restart', action: this.action.id },
      target: {
        ...evidence.subject,
        workload: evidence.subject.workload as NonNullable<typeof evidence.subject.workload>,
      },
      diagnosis: {
        incident: 'memory-leak-web',
        cause: 'MemoryLeak',
        subject: evidence.subject,
        evidence,
      },
      live: true,
      ...overrides,
    };
  }

  /** The analysis side: knows the memory of every pod, and calls the first one leaking. */
  readonly analysis: Pick<Analysis, 'query'> = {
    query: answerBy({
      disturbances: ({ kind }) => {
        if (this.action.id !== 'rollback') return { kind, disturbances: [] };
        const web = { name: 'web', workload: this.plan().target.workload };
        const cause = { release: contrastAgainst(this.web.template) };
        return { kind, disturbances: [disturbanceAt([web], cause)] };
      },
      evidence: ({ kind, podUid }) => {
        const isThere = this.#memoryAt(podUid, this.clock.wallMs()) !== null;
        const isTarget = podUid === this.target.metadata.uid;
        return { kind, evidence: this.isTelling && isTarget && isThere ? this.#evidence() : null };
      },
      interpolate: ({ kind, podUid, timesMs }) => ({
        kind,
        values: timesMs.map((timeMs) => (this.isTelling ? this.#memoryAt(podUid, timeMs) : null)),
      }),
      samples: ({ kind, podUid, sinceMs }) => {
        const newestMs = Math.floor(this.clock.wallMs() / SAMPLE_MS) * SAMPLE_MS;
        const newestValue = this.#memoryAt(podUid, newestMs);
        const count = Math.floor((newestMs - sinceMs) / SAMPLE_MS) + 1;
        if (!this.isTelling || newestValue === null || count <= 0) return { kind, quantities: [] };
        const quantity = 'container.memory.working_set';
        const row = {
          quantity,
          count,
          newestMs,
          newestValue,
          floorBytes: newestValue,
          floorMs: newestMs,
        } as const;
        return { kind, quantities: [row] };
      },
    }),
  };

  /** metrics.k8s.io: the true memory, every ten seconds. */
  readonly metrics: ResourceMetrics = {
    series: (podUid, _container, { fromMs, toMs }) => {
      const samples: ResourceSample[] = [];
      const first = Math.ceil(fromMs / METRICS_MS) * METRICS_MS;
      for (
        let timeMs = first;
        timeMs <= Math.min(toMs, this.clock.wallMs());
        timeMs += METRICS_MS
      ) {
        const bytes = this.#memoryAt(podUid, timeMs);
        if (bytes !== null) samples.push({ timeMs, bytes });
      }
      return samples;
    },
  };

  #memory(uid: string, ageMs: number): number {
    const isTarget = this.target === undefined || uid === this.target.metadata.uid;
    if (!isTarget) return 40 * MIB + (this.#replacementSlope * ageMs) / 1000;
    return 20 * MIB + (SLOPE_BYTES_PER_SECOND * ageMs) / 1000;
  }

  #startedAtMs(pod: ModelObject): number {
    return Date.parse(pod.status?.containerStatuses?.[0]?.state?.running?.startedAt as string);
  }

  #memoryAt(podUid: string, timeMs: number): number | null {
    const pod = this.server.peek(PODS).find(({ metadata }) => metadata.uid === podUid);
    if (pod === undefined) return null;
    const startedAtMs = this.#startedAtMs(pod);
    return timeMs < startedAtMs ? null : this.#memory(podUid, timeMs - startedAtMs);
  }

  #evidence(): Evidence {
    const nowMs = this.clock.wallMs();
    const { name, uid } = this.target.metadata;
    const workload = {
      apiVersion: 'apps/v1',
      kind:
        this.target.metadata.ownerReferences?.[0]?.kind === 'StatefulSet'
          ? 'StatefulSet'
          : 'Deployment',
      namespace: 'shop',
      name: 'web',
      uid: this.web.uid,
    };
    return {
      detector: 'MemoryLeak',
      trigger: {
        policyUid: this.policyUid,
        policyNamespace: 'shop',
        policyName: 'web-leaks',
        trigger: 'leak',
      },
      subject: { pod: { namespace: 'shop', name, uid }, workload, container: CONTAINER },
      classification: 'leak',
      firing: true,
      quantity: 'container.memory.working_set',
      window: { fromMs: nowMs - 100_000, toMs: nowMs },
      newestSampleMs: nowMs,
      sampleIntervalMs: SAMPLE_MS,
      samples: 100,
      summary: 'app: the memory baseline rises steadily',
      measures: {
        restartCount: 0,
        limitBytes: LIMIT_BYTES,
        floorBytes: 160 * MIB,
        headroomBytes: 90 * MIB,
        slopeBytesPerSecond: SLOPE_BYTES_PER_SECOND,
        trendAgeMs: 100_000,
        lower80TimeToOomMs: 50_000,
        horizonMs: 60_000,
        resolutionMs: 2_000,
      },
    };
  }
}
