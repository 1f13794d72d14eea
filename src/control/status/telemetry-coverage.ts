// SPDX-License-Identifier: Apache-2.0
/** Polls the analysis worker for the signals that each workload sends, and summarizes them for policy statuses. */
import { isDeepStrictEqual } from 'node:util';
import type { HealingPolicyStatus } from '../../api/healing-policy.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import type { OtherCluster } from '../../base/domain/telemetry/cluster-labels.ts';
import {
  COVERAGE_SIGNALS,
  COVERAGE_STATES,
  type CoverageSignal,
  type CoverageState,
  SEND_MEMORY,
  type SpanLimit,
  type WorkloadCoverage,
} from '../../base/domain/telemetry/coverage.ts';
import type { IgnoredCounters } from '../../base/domain/telemetry/ignored-counters.ts';
import type { ExceededShare } from '../../base/domain/telemetry/shares.ts';
import type { StatusPorts } from './ports.ts';

/** Time between two queries to the analysis worker. */
const POLL_MS = 10_000;
/** A status lists at most this many workloads. The endpoint lists them all. */
const MAX_ROWS = 50;

/** Coverage by uid of the workload; `null` if the analysis worker does not respond. */
export type Coverage = ReadonlyMap<string, WorkloadCoverage> | null;

/** Number of workloads in each state, by signal. */
export type CoverageCounts = Readonly<
  Record<CoverageSignal, Readonly<Record<CoverageState, number>>>
>;

/** What the analysis has lately left out. */
interface Losses {
  readonly spanLimit: SpanLimit | null;
  readonly otherClusters: readonly OtherCluster[];
  readonly ignoredCounters: readonly IgnoredCounters[];
  readonly exceededShares: readonly ExceededShare[];
}

const NO_LOSSES: Losses = {
  spanLimit: null,
  otherClusters: [],
  ignoredCounters: [],
  exceededShares: [],
};

/** Keeps the newest response of the analysis worker. Runs on every replica. */
export class CoveragePoll {
  readonly #ports: StatusPorts;
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  #newest: Coverage = null;
  #losses = NO_LOSSES;
  #version = 0;

  constructor(ports: StatusPorts) {
    this.#ports = ports;
  }

  /** The newest response. */
  get newest(): Coverage {
    return this.#newest;
  }

  /** What was lately left out in a namespace. */
  lossesIn(namespace: string): Losses {
    const { spanLimit, otherClusters, ignoredCounters, exceededShares } = this.#losses;
    const isOwn = (each: { readonly namespace: string }): boolean => each.namespace === namespace;
    const own = exceededShares.filter(isOwn);
    // Spans of all namespaces wait in one buffer to be paired, but each namespace is sampled by its own rate.
    const isSampled = own.some(({ table }) => table === 'traces');
    return {
      spanLimit: spanLimit === 'following' && !isSampled ? null : spanLimit,
      otherClusters: otherClusters.filter(isOwn),
      ignoredCounters: ignoredCounters.filter(isOwn),
      exceededShares: own,
    };
  }

  /** A number that changes whenever one of those or the state of any signal does. */
  get version(): number {
    return this.#version;
  }

  /** Starts a query if the interval has passed, without waiting for the response. */
  round(): void {
    const nowMs = this.#ports.clock.monoMs();
    if (nowMs < this.#dueAtMs) return;
    this.#dueAtMs = nowMs + POLL_MS;
    void this.#poll();
  }

  async #poll(): Promise<void> {
    const { analysis, clock, observer } = this.#ports;
    try {
      const {
        kind: _,
        workloads,
        ...losses
      } = await analysis.query({
        kind: 'coverage',
        nowMs: clock.wallMs(),
      });
      this.#store(new Map(workloads.map((each) => [each.workload.uid, each])), {
        ...NO_LOSSES,
        ...losses,
      });
      observer?.coverage?.(countStates(workloads));
    } catch {
      // The previous worker's response may no longer be true.
      this.#store(null);
    }
  }

  #store(coverage: Coverage, losses = NO_LOSSES): void {
    const isSame = isDeepStrictEqual(losses, this.#losses) && hasSameStates(this.#newest, coverage);
    if (!isSame) this.#version += 1;
    this.#newest = coverage;
    this.#losses = losses;
  }
}

const hasSameStates = (before: Coverage, now: Coverage): boolean => {
  if (before === null || now === null) return before === now;
  if (before.size !== now.size) return false;
  for (const [uid, { signals, isBackend }] of now) {
    if (before.get(uid)?.isBackend !== isBackend) return false;
    const known = before.get(uid)?.signals;
    if (COVERAGE_SIGNALS.some((each) => known?.[each].state !== signals[each].state)) return false;
  }
  return true;
};

const countStates = (workloads: readonly WorkloadCoverage[]): CoverageCounts => {
  const counts = Object.fromEntries(
    COVERAGE_SIGNALS.map((signal) => [
      signal,
      Object.fromEntries(COVERAGE_STATES.map((state) => [state, 0])),
    ]),
  ) as Record<CoverageSignal, Record<CoverageState, number>>;
  for (const { signals } of workloads) {
    for (const signal of COVERAGE_SIGNALS) counts[signal][signals[signal].state] += 1;
  }
  return counts;
};

type Row = NonNullable<HealingPolicyStatus['telemetry']>[number];

const unknownRow = {
  traces: 'Unknown',
  red: 'Unknown',
  resources: 'Unknown',
  logs: 'Unknown',
} as const;

const rowOf = ({ kind, name, uid }: WorkloadRef, coverage: Coverage): Row => {
  const found = coverage?.get(uid);
  const workload = `${kind}/${name}`;
  if (found === undefined) return { workload, ...unknownRow };
  const states = COVERAGE_SIGNALS.map((signal) => [signal, found.signals[signal].state]);
  return { workload, ...(Object.fromEntries(states) as Record<CoverageSignal, CoverageState>) };
};

/** Describes the missing signals of a workload; empty if there are none. Of a backend only resources are expected. */
const gapOf = (row: Row, isBackend: boolean): string => {
  const missing = COVERAGE_SIGNALS.flatMap((signal) =>
    row[signal] === 'Absent' && (!isBackend || signal === 'resources')
      ? [`no ${signal}`]
      : row[signal] === 'Stale'
        ? [`stale ${signal}`]
        : [],
  );
  return missing.length === 0 ? '' : `${row.workload}: ${missing.join(', ')}`;
};

/** Returns whether no memory metrics of a workload arrive, so that its leaks are not healed without approval. */
export const lacksMemory = ({ resources }: Row): boolean =>
  resources === 'Absent' || resources === 'Stale';

/** Describes the gap that prevents healing leaks, and its remedy; empty if there is none. */
const memoryGap = (rows: readonly Row[]): readonly string[] => {
  const silent = rows.filter(lacksMemory);
  if (silent.length === 0) return [];
  return [
    `no memory metrics arrive for ${silent.length} of ${rows.length} workloads: with metrics.k8s.io alone, a restart for a leak needs approval; to send them, run \`${SEND_MEMORY}\``,
  ];
};

/** Computes the telemetry part of a policy's status. `holds` is `null` while the coverage is unknown. */
export const coverageStatus = (
  workloads: readonly WorkloadRef[],
  coverage: Coverage,
): {
  readonly rows: readonly Row[];
  readonly holds: boolean | null;
  readonly reason: 'Complete' | 'Gaps' | 'NotKnownYet';
  readonly message: string;
} => {
  const rows = workloads
    .map((workload) => rowOf(workload, coverage))
    .toSorted((a, b) => (a.workload < b.workload ? -1 : 1));
  const backends = new Set(
    workloads
      .filter(({ uid }) => coverage?.get(uid)?.isBackend)
      .map(({ kind, name }) => `${kind}/${name}`),
  );
  const gaps = rows
    .map((row) => gapOf(row, backends.has(row.workload)))
    .filter((gap) => gap !== '');
  const isUnknown = rows.some((row) => COVERAGE_SIGNALS.some((each) => row[each] === 'Unknown'));
  // `doctor` reads the rows, so truncation keeps those that prevent healing leaks.
  const kept = new Set(
    rows.toSorted((a, b) => Number(lacksMemory(b)) - Number(lacksMemory(a))).slice(0, MAX_ROWS),
  );
  const shown = { rows: rows.filter((row) => kept.has(row)) };
  if (gaps.length > 0) {
    const message = [...memoryGap(rows), ...gaps].join('; ');
    return { ...shown, holds: false, reason: 'Gaps', message };
  }
  if (isUnknown || rows.length === 0) {
    const message =
      rows.length === 0
        ? 'no workload is selected'
        : 'telemetry has not been collected for long enough';
    return { ...shown, holds: null, reason: 'NotKnownYet', message };
  }
  const message = [
    `${rows.length - backends.size} workloads send traces, requests, resources and logs`,
    ...(backends.size > 0 ? [`${backends.size} databases, caches or brokers send resources`] : []),
  ].join('; ');
  return { ...shown, holds: true, reason: 'Complete', message };
};
