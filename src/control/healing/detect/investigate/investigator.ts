// SPDX-License-Identifier: Apache-2.0
/**
 * Runs `investigate` in the operator, for the workloads whose symptoms fire. The root cause controller calls
 * `follow` in each pass, and the diagnosis calls `cluesOf`.
 *
 * Neither call waits for a read, since a node may be unreachable. Reads go into a `ReadQueue`, and the result is
 * marked as pending while its first reads are under way.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type {
  Clue,
  CluesOf,
  Investigation,
  LogRequest,
} from '../../../../base/domain/diagnosis/clue.ts';
import { beganAtMs, type Evidence } from '../../../../base/domain/evidence/evidence.ts';
import type { MonoMs, UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { stackOf } from '../../../../base/domain/runtime/tasks.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { type Place, readIfPermitted } from '../../../gather/reads.ts';
import type { HealingPorts } from '../../ports.ts';
import { eventOf } from '../availability/lookups.ts';
import { type Baselines, investigate } from './investigate.ts';
import { type LogSample, sampleOf } from './log-sample.ts';
import { Peers } from './peers.ts';
import { isProbeEvent } from './probes.ts';
import { ReadQueue } from './read-queue.ts';
import type { Read, Reader } from './reader.ts';
import { configMapHosts, podSettings } from './settings.ts';
import { backendsInStorm, STORM_WORKLOADS, settingsInList } from './storm.ts';

/**
 * Each of the three queues has these limits. Logs are parsed on the main thread, and each list of Events goes to
 * etcd.
 */
const LIMITS = {
  all: { atOnce: 16, burst: 240, perSecond: 5 },
  namespace: { atOnce: 4, burst: 40, perSecond: 2 },
} as const;
/** A read is repeated after a quarter of the fault's age, within these bounds. */
const REREAD_MS = { least: 15_000, most: 300_000 } as const;
/** After this time, an investigation reports what it has, even if reads are still under way. */
const PENDING_MS = 10_000;
/** A workload that nobody has asked about for this long is forgotten. */
const UNUSED_MS = 60_000;
/** How long results are reused: one pass, and longer where many workloads fail. */
const REUSE_MS = { least: 500, perWorkload: 20 } as const;
const MAX_EVENTS = 8;

type Ports = Pick<HealingPorts, 'state' | 'cluster' | 'clock' | 'log' | 'readPodLog' | 'analysis'>;

/** A workload under investigation. */
interface Followed {
  readonly workload: WorkloadRef;
  readonly baselines: Baselines;
  /** It is one of the first in its namespace, and so is investigated in full even in a storm. */
  readonly isSampled: boolean;
  /** When it was first investigated. `askedMs` is when it last was. */
  readonly firstMs: MonoMs;
  askedMs: MonoMs;
  /** The onset for which its first reads are under way. */
  pendingOnsetMs?: UnixMs | undefined;
  /** The newest clues about it and its backends. */
  clues?: readonly Clue[];
}

/** The state of one namespace. All but `followed` is a cache, which is replaced after `REUSE_MS`. */
interface Tenant {
  /** By the uid of the workload. */
  readonly followed: Map<string, Followed>;
  readonly results: Map<string, Investigation>;
  readonly peers: Peers;
  readonly atMs: MonoMs;
}

export class Investigator {
  readonly #ports: Ports;
  readonly #logs: ReadQueue;
  readonly #objects: ReadQueue;
  readonly #metrics: ReadQueue;
  readonly #tenants = new Map<string, Tenant>();
  /** Resolves when the next log may be parsed. */
  #parsing: Promise<unknown> = Promise.resolve();

  constructor(ports: Ports) {
    this.#ports = ports;
    const queue = () =>
      new ReadQueue(ports.clock, LIMITS, (namespace) => this.#resumePending(namespace));
    this.#logs = queue();
    this.#objects = queue();
    this.#metrics = queue();
  }

  /**
   * Starts to investigate workloads with new symptoms, before a restart deletes their logs, and forgets those without
   * symptoms.
   */
  follow(firing: readonly Evidence[]): void {
    const oldestMs = this.#ports.clock.monoMs() - UNUSED_MS;
    for (const [namespace, { followed }] of this.#tenants) {
      for (const [uid, { askedMs }] of followed) if (askedMs < oldestMs) followed.delete(uid);
      if (followed.size === 0) this.#tenants.delete(namespace);
    }
    for (const queue of [this.#logs, this.#objects, this.#metrics]) queue.prune();
    for (const symptoms of Map.groupBy(firing, ({ subject }) => subject.workload?.uid).values()) {
      const workload = symptoms[0]?.subject.workload;
      // The result is not needed here. The call queues the reads, and keeps the workload followed.
      if (workload) this.cluesOf(workload, Math.min(...symptoms.map(beganAtMs)));
    }
    this.#startReads();
  }

  /**
   * Returns what is known about a workload now. It also starts the reads that are missing, and follows the workload.
   */
  readonly cluesOf: CluesOf = (workload, onsetMs) => {
    try {
      const { results, ...tenant } = this.#tenant(workload.namespace);
      const key = `${workload.uid} ${onsetMs}`;
      const result = results.getOrInsertComputed(key, () =>
        this.#investigate(tenant, workload, onsetMs),
      );
      return tenant.followed.size > STORM_WORKLOADS ? { ...result, isInStorm: true } : result;
    } catch (error) {
      // One failed investigation must not stop the pass, which all namespaces share.
      const entity = `${workload.namespace}/${workload.name}`;
      this.#ports.log.error('an investigation failed', { entity, error: stackOf(error) });
      return { clues: [], checked: [], isPending: false };
    }
  };

  /** Returns what the current investigations have found in a workload, also as a backend. It starts no read. */
  knownCluesOf({ namespace, uid }: WorkloadRef): readonly Clue[] {
    return [...(this.#tenants.get(namespace)?.followed.values() ?? [])]
      .flatMap(({ clues = [] }) => clues)
      .filter(({ workload }) => workload.uid === uid);
  }

  /** Returns the state of a namespace, and replaces its cache if that is too old. */
  #tenant(namespace: string): Tenant {
    const known = this.#tenants.get(namespace);
    const atMs = this.#ports.clock.monoMs();
    const followed = known?.followed ?? new Map<string, Followed>();
    const reuseMs = Math.min(PENDING_MS, REUSE_MS.least + REUSE_MS.perWorkload * followed.size);
    if (known && atMs - known.atMs < reuseMs) return known;
    const tenant = {
      followed,
      results: new Map(),
      peers: new Peers(this.#ports.state, namespace),
      atMs,
    };
    this.#tenants.set(namespace, tenant);
    return tenant;
  }

  #investigate(
    { followed, peers }: Omit<Tenant, 'results'>,
    workload: WorkloadRef,
    onsetMs: UnixMs,
  ): Investigation {
    const { state, clock } = this.#ports;
    const nowMs = clock.monoMs();
    const entry = followed.getOrInsertComputed(workload.uid, () => ({
      workload,
      baselines: new Map(),
      isSampled: followed.size < STORM_WORKLOADS,
      firstMs: nowMs,
      askedMs: nowMs,
    }));
    entry.askedMs = nowMs;
    // The reader below sets this again if a read is still missing, but only during the first `PENDING_MS`.
    entry.pendingOnsetMs = undefined;
    const reader = this.#reader(workload.namespace, onsetMs, !entry.isSampled, (read) => {
      if (read === 'Pending' && nowMs - entry.firstMs < PENDING_MS) entry.pendingOnsetMs = onsetMs;
      return read;
    });
    const inquiry = { state, peers, reader, onsetMs };
    const early = entry.isSampled ? undefined : backendsInStorm(inquiry, workload, clock.wallMs());
    const result =
      early && (early.isVictim || entry.pendingOnsetMs !== undefined)
        ? { clues: early.backends, checked: [] }
        : investigate(inquiry, workload, entry.baselines);
    entry.clues = result.clues;
    this.#startReads();
    return { ...result, isPending: entry.pendingOnsetMs !== undefined };
  }

  /**
   * Parses logs one at a time. One can block the process for 100 ms, so an equally long pause follows it. Otherwise
   * many logs at once could delay the renewal of the leader's Lease.
   */
  #parse(log: string, request: LogRequest): Promise<LogSample> {
    const { clock } = this.#ports;
    const readMs = clock.wallMs();
    const parsed = this.#parsing.then(() => {
      const startMs = clock.monoMs();
      return { sample: sampleOf(log, request, readMs), tookMs: clock.monoMs() - startMs };
    });
    this.#parsing = parsed.then(
      ({ tookMs }) => (tookMs > 0 ? clock.sleep(tookMs) : undefined),
      () => undefined,
    );
    return parsed.then(({ sample }) => sample);
  }

  #startReads(): void {
    for (const queue of [this.#logs, this.#objects, this.#metrics]) queue.start();
  }

  /**
   * Continues the pending investigations when their reads are done. One read leads to the next, which need not wait
   * for a pass.
   */
  #resumePending(namespace: string): void {
    const tenant = this.#tenants.get(namespace);
    tenant?.results.clear();
    for (const { workload, pendingOnsetMs } of tenant?.followed.values() ?? [])
      if (pendingOnsetMs !== undefined) this.cluesOf(workload, pendingOnsetMs);
  }

  /**
   * Builds the `Reader` of one investigation. Each call returns a cached result at once, and queues a read if
   * needed.
   */
  #reader(
    namespace: string,
    onsetMs: UnixMs,
    isStorm: boolean,
    notePending: <T extends object>(read: Read<T>) => Read<T>,
  ): Reader {
    const { state, clock, readPodLog, analysis } = this.#ports;
    const maxAgeMs = Math.min(
      REREAD_MS.most,
      Math.max(REREAD_MS.least, (clock.wallMs() - onsetMs) / 4),
    );
    const get = <T extends object>(
      key: string,
      place: Pick<Place, 'resource' | 'name' | 'fieldSelector' | 'isWhole'>,
      parse: (raw: unknown) => T,
    ): Read<T> =>
      notePending(
        this.#objects.ask<T>(
          namespace,
          `${place.resource} ${key}`,
          // The settings of a pod never change.
          place.resource === 'pods' ? Infinity : maxAgeMs,
          async () => {
            const fact = await readIfPermitted(this.#ports, {
              group: '',
              version: 'v1',
              namespace,
              ...place,
            });
            if (fact.kind === 'unknown') return 'Failed';
            return fact.value === undefined ? 'Forbidden' : parse(fact.value);
          },
        ),
      );
    return {
      settingsOf: ({ name, uid }) => {
        const all = isStorm
          ? get('all', { resource: 'pods', isWhole: true }, settingsInList)
          : undefined;
        if (all === 'Pending') return all;
        // A pod that is newer than the list is read by itself.
        const listed = typeof all === 'object' ? all.get(uid) : undefined;
        return listed ?? get(uid, { resource: 'pods', name }, podSettings);
      },
      // The permission to read ConfigMaps is optional. It is granted if the change log has been able to read this one.
      hostsIn: (name, user) => {
        const isReadable = state.changes
          .configMapReads(user)
          .some((each) => each.name === name && each.readMs !== null);
        return isReadable
          ? get(name, { resource: 'configmaps', name }, configMapHosts)
          : 'Disabled';
      },
      eventsOf: ({ uid }) =>
        get(uid, { resource: 'events', fieldSelector: `involvedObject.uid=${uid}` }, (list) =>
          listAt(list, 'items')
            .filter((raw) => textAt(raw, 'involvedObject', 'uid') === uid)
            .map(eventOf)
            .filter(isProbeEvent)
            .sort((a, b) => b.lastMs - a.lastMs)
            .slice(0, MAX_EVENTS),
        ),
      cpuOf: (pods, sinceMs) => {
        const podUids = pods.map(({ uid }) => uid).sort();
        return this.#metrics.ask(namespace, podUids.join(), maxAgeMs / 3, async () => {
          const nowMs = clock.wallMs();
          return (await analysis.query({ kind: 'cpu-history', podUids, sinceMs, nowMs }))
            .containers;
        });
      },
      logOf: ({ uid }, request) => {
        if (readPodLog === undefined) return 'Disabled';
        const { container, hasEnded, previous, sinceMs } = request;
        // A request without `sinceMs` is for the tail of a log, which grows and is read again. A part from a fixed time
        // does not change, and is read once.
        const key = [uid, container, hasEnded ?? previous, sinceMs].join();
        return notePending(
          this.#logs.ask(namespace, key, sinceMs === undefined ? maxAgeMs : Infinity, () =>
            readPodLog(request).then(
              (log) => this.#parse(log, request),
              (error) => (at(error, 'code') === 403 ? 'Forbidden' : 'Failed'),
            ),
          ),
        );
      },
    };
  }
}
