// SPDX-License-Identifier: Apache-2.0
/** Answers the query `series`. Telemetry counts by the pod that sent it, so a series never mixes namespaces. */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import { type WorkloadName, workloadKey } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import {
  DETECTOR_LINES,
  hasValues,
  type Line,
  type LineQuantity,
  MAX_CONTAINERS,
  MAX_POINTS,
  REQUEST_STEP_MS,
  resample,
  rolloutsIn,
  type Series,
  type SeriesQuery,
  timesOf,
  type Values,
} from '../../base/domain/messages/series.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { OnDemand } from '../core/on-demand.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { throttle } from '../core/throttle.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import { TrafficStore } from '../requests/traffic/traffic-store.ts';
import { MEMORY_PREFERENCE } from '../windows/memory-source.ts';
import { WindowStore } from '../windows/window-store.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';
import { RequestHistory } from './request-history.ts';

/** A workload whose requests no trigger reads is tracked for this long after the last query. */
const QUERIED_MS = 600_000;

interface TrackedWorkload {
  readonly workload: WorkloadName;
  readonly history: RequestHistory;
}

const MAX_CHANGES = 180;
/** A detector repeats unchanged evidence once a minute. After a longer silence the value is unknown. */
const VALID_MS = 90_000;

interface ValueChange {
  readonly atMs: UnixMs;
  readonly value: number | null;
}

/** The values that a detector reported for one workload. Older ones are thinned out, so the history covers hours. */
export class MeasureHistory {
  #changes: ValueChange[] = [];
  #validUntilMs: UnixMs = 0;

  /** @param value `null`: unknown */
  add(value: number | null, nowMs: UnixMs): void {
    if (nowMs > this.#validUntilMs) this.#change(null, this.#validUntilMs);
    this.#change(value, nowMs);
    this.#validUntilMs = nowMs + VALID_MS;
  }

  /** The value at each time; `null` for the future. */
  at(timesMs: readonly UnixMs[], nowMs: UnixMs): Values {
    const untilMs = Math.min(nowMs, this.#validUntilMs);
    return timesMs.map((timeMs) =>
      timeMs > untilMs
        ? null
        : (this.#changes.findLast(({ atMs }) => atMs <= timeMs)?.value ?? null),
    );
  }

  #change(value: number | null, atMs: UnixMs): void {
    const stepOf = (ms: UnixMs): number => Math.ceil(ms / REQUEST_STEP_MS);
    if (value === (this.#changes.at(-1)?.value ?? null)) return;
    // Also drops changes that lie in the future because the clock was set back.
    this.#changes = this.#changes.filter((each) => stepOf(each.atMs) < stepOf(atMs));
    this.#changes.push({ atMs, value });
    if (this.#changes.length <= MAX_CHANGES) return;
    const changes = this.#changes;
    const gapAt = (index: number): number =>
      ((changes[index + 1]?.atMs ?? 0) - (changes[index - 1]?.atMs ?? 0)) /
      (atMs - (changes[index]?.atMs ?? 0));
    // Drops the oldest change once it is a day old; otherwise the one that leaves the smallest gap for its age.
    const inner = Array.from({ length: MAX_CHANGES - 1 }, (_, index) => index + 1);
    const isStale = atMs - (changes[1]?.atMs ?? 0) > 86_400_000;
    changes.splice(isStale ? 0 : inner.reduce((a, b) => (gapAt(b) < gapAt(a) ? b : a)), 1);
  }
}

/** Reads memory from the detectors' windows. Detectors keep no history of requests or evidence, so this class does. */
export class WorkloadSeries {
  readonly #use: Use;
  readonly #pods: PodDirectory;
  readonly #tracked = new OnDemand<string, TrackedWorkload>(QUERIED_MS);
  /** By workload. Entries are renewed by evidence, not by queries. */
  readonly #measures = new OnDemand<string, Map<LineQuantity, MeasureHistory>>(
    VALID_MS + QUERIED_MS,
  );
  /** Container keys of the triggers that read requests, until they are resolved to workloads. */
  #selected: readonly (readonly string[])[] | null = null;
  #selectedWorkloads: readonly WorkloadName[] = [];
  readonly #isSampleDue = throttle(SLICE_MS);

  constructor(use: Use) {
    this.#use = use;
    this.#pods = use(PodDirectory);
  }

  /** Sets the containers of each trigger that reads requests. */
  select(containers: readonly (readonly string[])[]): void {
    this.#selected = containers;
  }

  /** Keeps the measures that are plotted. */
  note(evidence: readonly Evidence[], nowMs: UnixMs): void {
    for (const { detector, subject, classification, measures } of evidence) {
      const line = DETECTOR_LINES.get(detector);
      if (line === undefined || subject.workload === null) continue;
      const histories = this.#measures.read(workloadKey(subject.workload), nowMs, () => new Map());
      const history = histories.getOrInsertComputed(line.quantity, () => new MeasureHistory());
      const isZero = line.isZeroIfAbsent === true && classification !== 'unknown';
      history.add(measures[line.measure] ?? (isZero ? 0 : null), nowMs);
    }
  }

  /** Adds the newest requests to each history. Slices are kept briefly, so call it every few seconds. */
  sample(nowMs: UnixMs): void {
    if (!this.#isSampleDue(nowMs)) return;
    this.#measures.expire(nowMs);
    for (const workload of this.#resolveSelection()) this.#track(workload, nowMs);
    this.#tracked.expire(nowMs, ({ workload, history }) => {
      const ref = this.#refOf(workload);
      history.add(ref ? this.#use(TrafficStore).served(ref, nowMs) : [], nowMs);
    });
  }

  /** Returns at most {@link MAX_POINTS} points. A workload's requests are counted from its first query on. */
  read(query: SeriesQuery, nowMs: UnixMs): Series {
    const { workload, fromMs, stepMs, podUids } = query;
    const grid = { fromMs, stepMs, points: Math.min(query.points, MAX_POINTS) };
    const pods = this.#pods.podsOf(workload);
    // Only existing workloads are tracked, so queries cannot make the map grow.
    if (pods.length > 0 && podUids === undefined) this.#track(workload, nowMs);
    const requests = this.#tracked.peek(workloadKey(workload))?.history.series(nowMs);
    const containers = pods
      .filter((uid) => podUids?.includes(uid) ?? true)
      .flatMap((uid) => this.#pods.containersOf(uid));
    const measured = [...(this.#measures.peek(workloadKey(workload)) ?? [])].map(
      ([quantity, history]): Line => ({ quantity, values: history.at(timesOf(grid), nowMs) }),
    );
    const rollout = this.#use(WorkloadStore).rolloutOf(this.#refOf(workload)?.uid ?? '');
    return {
      ...grid,
      ...rolloutsIn(grid, rollout ? [rollout.sinceMs] : []),
      lines: [
        ...this.#memory(containers, timesOf(grid)),
        ...(requests === undefined ? [] : resample(requests, grid).lines),
        ...measured.filter(hasValues),
      ],
    };
  }

  #memory(containers: readonly ContainerFacts[], timesMs: readonly UnixMs[]): readonly Line[] {
    return containers
      .flatMap((facts) => {
        const gauges = this.#use(WindowStore).gauges(facts.ref.pod.uid, facts.ref.container);
        const [gauge] = MEMORY_PREFERENCE.flatMap((quantity) => gauges.get(quantity) ?? []);
        const newest = gauge?.since(gauge.newestSampleMs - QUERIED_MS)?.newestValue ?? 0;
        return gauge === undefined ? [] : [{ facts, gauge, newest }];
      })
      .sort((a, b) => b.newest - a.newest)
      .slice(0, MAX_CONTAINERS)
      .map(
        ({ facts: { ref, memoryLimitBytes }, gauge }): Line => ({
          quantity: 'memory',
          pod: ref.pod.name,
          podUid: ref.pod.uid,
          container: ref.container,
          limitBytes: memoryLimitBytes ?? undefined,
          values: timesMs.map((timeMs) => gauge.at(timeMs)),
        }),
      )
      .filter(hasValues);
  }

  #refOf(workload: WorkloadName) {
    return this.#pods.containersOf(this.#pods.podsOf(workload)[0] ?? '')[0]?.ref.workload;
  }

  #track(workload: WorkloadName, nowMs: UnixMs): void {
    const create = () => ({ workload, history: new RequestHistory() });
    this.#tracked.read(workloadKey(workload), nowMs, create);
  }

  /** Bindings change with every pod, so they are resolved only when they are needed. */
  #resolveSelection(): readonly WorkloadName[] {
    if (this.#selected === null) return this.#selectedWorkloads;
    const workloads = new Map<string, WorkloadName>();
    for (const key of new Set(this.#selected.flat())) {
      const [podUid = '', container = ''] = key.split('/');
      const workload = this.#pods.facts(podUid, container)?.ref.workload;
      if (workload) workloads.set(workload.uid, workload);
    }
    this.#selected = null;
    this.#selectedWorkloads = [...workloads.values()];
    return this.#selectedWorkloads;
  }
}
