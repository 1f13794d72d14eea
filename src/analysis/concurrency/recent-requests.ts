// SPDX-License-Identifier: Apache-2.0
/**
 * Answers the query for a workload's recent requests. It keeps no cursor: each answer covers the last few seconds, and
 * the client drops duplicates. All workloads of the namespace are observed, since a cycle of calls can only be seen as
 * a whole. Other namespaces are never read.
 */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import {
  type DatabaseUse,
  type RecentRequests,
  shapeOf,
  type TracedRequest,
} from '../../base/domain/messages/traced-requests.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { fingerprint } from '../core/statement-fingerprint.ts';
import type { Use } from '../core/stores.ts';
import { MetricView } from '../metrics/metric-view.ts';
import { entitiesOfPods } from '../metrics/pod-entities.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';
import { ObservationStore, UNREAD_MS } from './observation/observation-store.ts';
import type { DatabaseStep, ObservedRequest, StatementForm } from './observation/observed.ts';

/** An answer has at most `rows` requests and steps together, and `traces` traces for each path through a route. */
const LIMITS = { rows: 10_000, traces: 32, pools: 64 } as const;
const KINDS = { acquire: 'acquire', begin: 'begin', commit: 'end', rollback: 'end' } as const;
const DOES_NOT_EXCLUDE = /\bfor (?:key )?share\b|\bshare mode\b|\bnowait\b|\bskip locked\b/i;
const ADVISORY_LOCK = 'pg_advisory_xact_lock';

/** A plain INSERT locks only a row that no other transaction can see. */
const lockedBy = ({ text, operation, effect, guards, tables }: StatementForm) => {
  if (text.toLowerCase().includes(`${ADVISORY_LOCK}(`)) return ADVISORY_LOCK;
  const changes = effect === 'write' && (operation !== 'INSERT' || guards.includes('atomic'));
  const selects = guards.includes('row-lock') && !DOES_NOT_EXCLUDE.test(text);
  return changes || selects ? tables[0] : undefined;
};

const useOf = (step: DatabaseStep): readonly DatabaseUse[] => {
  const { form, system, server, startMs, endMs } = step;
  if (system === 'redis' || system === 'memcached') return [];
  const database = server === '' ? '' : [server, step.database].filter(Boolean).join('/');
  const use = { startMs, endMs, database };
  if (form.effect in KINDS) return [{ ...use, kind: KINDS[form.effect as keyof typeof KINDS] }];
  // The span of an empty statement is named after the database.
  if (form.effect === 'other' && form.text === fingerprint('', step.database))
    return [{ ...use, kind: 'validate' }];
  const locks = lockedBy(form);
  return [{ ...use, kind: 'statement', ...(locks !== undefined && { locks }) }];
};

const tracedOf = (workload: string, request: ObservedRequest): TracedRequest => {
  const { traceId, parentId, route, startMs, endMs, steps } = request;
  const hasFailed = request.failed || steps.some(({ failed }) => failed);
  return {
    workload,
    traceId,
    parentId,
    route,
    startMs,
    endMs: endMs ?? startMs,
    isServer: request.kind === 'server',
    isHealthy: request.isComplete && !request.isInTransaction && !hasFailed,
    steps: steps.flatMap((step): TracedRequest['steps'] => {
      if (step.kind === 'database') return useOf(step);
      if (step.kind === 'publish') return [];
      return [{ kind: 'call', startMs: step.startMs, endMs: step.endMs, spanId: step.spanId }];
    }),
  };
};

/** Picks traces round-robin by path, so a busy path cannot hide a rare one. The lowest ids are a stable choice. */
const pickRoundRobin = (own: readonly TracedRequest[]): ReadonlySet<string> => {
  const paths = [...Map.groupBy(own, shapeOf).values()].map((requests) =>
    requests.map(({ traceId }) => traceId).sort(),
  );
  const turns = Array.from({ length: LIMITS.traces }, (_, turn) =>
    paths.flatMap((ids) => ids[turn] ?? []),
  );
  return new Set(turns.flat());
};

const nameOf = ({ kind, name }: Pick<WorkloadRef, 'kind' | 'name'>): string => `${kind}/${name}`;

type Named = Pick<WorkloadRef, 'namespace' | 'kind' | 'name'>;

export class RecentRequestsReader {
  readonly #use: Use;
  #queriedMs: UnixMs | null = null;

  constructor(use: Use) {
    this.#use = use;
  }

  /** True while queries keep coming: statement attributes must then be decoded. */
  get isQueried(): boolean {
    return this.#queriedMs !== null;
  }

  expire(nowMs: UnixMs): void {
    if (nowMs - (this.#queriedMs ?? nowMs) > UNREAD_MS) this.#queriedMs = null;
  }

  /** Returns `null` for a workload without pods. The first answer has no requests unless a trigger observes them. */
  read(target: Named, nowMs: UnixMs): RecentRequests | null {
    const podUids = this.#use(PodDirectory).podsOf(target);
    if (podUids.length === 0) return null;
    this.#queriedMs = nowMs;
    const all = this.#use(WorkloadStore)
      .inNamespace(target.namespace)
      .map((ref) => {
        const observation = this.#use(ObservationStore).read(ref, nowMs);
        const requests = observation.finished(0).requests.filter(({ isProbe }) => !isProbe);
        return { name: nameOf(ref), observation, requests };
      });
    const own = all.find(({ name }) => name === nameOf(target));
    const chosen = pickRoundRobin(own?.requests.map((each) => tracedOf(own.name, each)) ?? []);
    const traces = Map.groupBy(
      all.flatMap(({ name, requests }) =>
        requests.filter(({ traceId }) => chosen.has(traceId)).map((each) => tracedOf(name, each)),
      ),
      ({ traceId }) => traceId,
    );
    let rows = 0;
    const requests = [...chosen].flatMap((traceId) => {
      const trace = traces.get(traceId) ?? [];
      const size = trace.reduce((sum, { steps }) => sum + 1 + steps.length, 0);
      if (rows + size > LIMITS.rows) return [];
      rows += size;
      return trace;
    });
    const senders = new Set(requests.map(({ workload }) => workload));
    const given = requests.filter(({ workload }) => workload === own?.name).length;
    return {
      requests,
      isSampled: own !== undefined && (own.observation.isSampled || given < own.requests.length),
      languages: Object.fromEntries(
        all.flatMap(({ name, observation }) =>
          senders.has(name) ? [[name, observation.languages]] : [],
        ),
      ),
      ...this.#pools(podUids, own?.observation.languages ?? [], nowMs),
    };
  }

  #pools(podUids: readonly string[], languages: readonly string[], nowMs: UnixMs) {
    const metrics = this.#use(MetricView);
    const entities = entitiesOfPods(this.#use(PodDirectory), podUids, nowMs).flatMap(
      (each) => each.entities,
    );
    const pools = entities
      .flatMap((entity) =>
        metrics.levels({ entity, quantity: 'db.client.connection.limit' }, nowMs),
      )
      .flatMap((level) => {
        const name = new Map(level.attributes).get('db.client.connection.pool.name') ?? '';
        return level.known && Number.isInteger(level.value) && level.value > 0
          ? { name, size: level.value }
          : [];
      });
    // Of the pools that the Java agent knows, only HikariCP measures how long a connection is used.
    const measuresUse = entities.some((entity) =>
      metrics
        .presence(entity, nowMs)
        .some(({ quantity }) => quantity === 'db.client.connection.use_time'),
    );
    const distinct = new Map(pools.map((pool) => [`${pool.size} ${pool.name}`, pool]));
    return {
      pools: [...distinct.values()].slice(0, LIMITS.pools),
      isHikari: measuresUse && languages.includes('java'),
    };
  }
}
