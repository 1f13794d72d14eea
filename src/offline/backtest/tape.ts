// SPDX-License-Identifier: Apache-2.0
/** Keeps what a replay's objects and telemetry were at every time, so that the console can go back to any. */

import type { AnalysisEngine } from '../../analysis/engine.ts';
import { workloadKey } from '../../base/domain/cluster/entity.ts';
import type { AnalysisAnswer } from '../../base/domain/messages/analysis.ts';
import {
  type Grid,
  gridOver,
  hasValues,
  type Line,
  lineKey,
  MAX_CONTAINERS,
  MAX_POINTS,
  resample,
  rolloutsIn,
  type Series,
  type SeriesQuery,
} from '../../base/domain/messages/series.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import type { ModelApiServer, ModelChange } from '../simulate/api-server.ts';

/** Bounds what is kept of a recording of any length. */
const LIMITS = { frames: 300, points: 2_400, edges: 5_000 } as const;
const MIN_FRAME_MS = 2_000;
/** How late a sample may be reported, and still be plotted. */
const LATE_MS = 180_000;

/** The analysis at one time. */
export interface Frame {
  readonly atMs: UnixMs;
  readonly coverage: AnalysisAnswer<'watched-coverage'>['workloads'];
  readonly graph: AnalysisAnswer<'graph'>;
  readonly services: AnalysisAnswer<'service-workloads'>['workloads'];
}

export const currentFrame = (
  engine: Pick<AnalysisEngine, 'query'>,
  nowMs: UnixMs,
  graphWindowMs: number,
): Frame => ({
  atMs: nowMs,
  coverage: engine.query({ kind: 'watched-coverage', nowMs }).workloads,
  services: engine.query({ kind: 'service-workloads', nowMs }).workloads,
  graph: engine.query({
    kind: 'graph',
    sinceMs: nowMs - graphWindowMs,
    untilMs: nowMs,
    limit: LIMITS.edges,
  }),
});

/** An object from a time on; `null`: it was deleted. */
interface Version {
  readonly atMs: UnixMs;
  readonly object: KubeObject | null;
}

/** A line that begins at some point of the grid, as most pods exist for only a part of a recording. */
interface Track {
  line: Line;
  readonly first: number;
  readonly values: (number | null)[];
}

/** The history of one replay. */
export class Tape {
  readonly #grid: Grid;
  readonly #frameMs: number;
  readonly #graphWindowMs: number;
  readonly #frames: Frame[] = [];
  /** By resource, then by namespace and name. */
  readonly #versions = new Map<string, Map<string, Version[]>>();
  /** By workload, then by line. */
  readonly #tracks = new Map<string, Map<string, Track>>();
  /** By workload. */
  readonly #rolloutsMs = new Map<string, Set<UnixMs>>();

  constructor(period: { readonly fromMs: UnixMs; readonly toMs: UnixMs }, graphWindowMs: number) {
    const { fromMs, toMs } = period;
    this.#grid = gridOver(fromMs, toMs, { minStepMs: 1_000, maxPoints: LIMITS.points });
    this.#frameMs = Math.max(MIN_FRAME_MS, (toMs - fromMs) / LIMITS.frames);
    this.#graphWindowMs = graphWindowMs;
  }

  /** Notes the objects that a server has, and from now on every change. */
  follow(server: Pick<ModelApiServer, 'everything' | 'onChange'>, now: () => UnixMs): void {
    for (const change of server.everything()) this.#note(change, Number.NEGATIVE_INFINITY);
    server.onChange((change) => this.#note(change, now()));
  }

  /** Takes a frame, if one is due or it is the last. */
  sample(engine: Pick<AnalysisEngine, 'query'>, nowMs: UnixMs, isLast = false): void {
    const lastMs = this.#frames.at(-1)?.atMs ?? this.#grid.fromMs - this.#frameMs;
    if (nowMs - lastMs < this.#frameMs && !isLast) return;
    const frame = currentFrame(engine, nowMs, this.#graphWindowMs);
    this.#frames.push(frame);
    const { fromMs, stepMs } = this.#grid;
    const last = Math.floor((nowMs - fromMs) / stepMs);
    const first = Math.max(
      0,
      last - MAX_POINTS + 1,
      Math.floor((lastMs - LATE_MS - fromMs) / stepMs),
    );
    const grid = { fromMs: fromMs + first * stepMs, stepMs, points: last - first + 1 };
    for (const { workload } of grid.points > 0 ? frame.coverage : []) {
      const { series } = engine.query({ kind: 'series', workload, ...grid, nowMs });
      for (const line of series.lines) this.#extend(workloadKey(workload), line, first);
      const known = this.#rolloutsMs.get(workloadKey(workload)) ?? [];
      if (series.rolloutsMs)
        this.#rolloutsMs.set(workloadKey(workload), new Set([...known, ...series.rolloutsMs]));
    }
  }

  /** The newest frame up to a time; `undefined` before the first. */
  frameAt(atMs: UnixMs): Frame | undefined {
    return this.#frames.findLast((frame) => frame.atMs <= atMs);
  }

  /** The objects of a resource at a time. */
  objectsAt(resource: string, atMs: UnixMs): readonly KubeObject[] {
    return [...(this.#versions.get(resource)?.values() ?? [])].flatMap(
      (versions) => versions.findLast((version) => version.atMs <= atMs)?.object ?? [],
    );
  }

  /** Answers a query with the samples up to a time, including those of pods that were gone by then. */
  seriesAt(query: SeriesQuery, atMs: UnixMs): Series {
    const { fromMs, stepMs } = this.#grid;
    const lines = [...(this.#tracks.get(workloadKey(query.workload))?.values() ?? [])]
      .filter(
        ({ line }) => line.podUid === undefined || (query.podUids?.includes(line.podUid) ?? true),
      )
      .flatMap(({ line, first, values }) => {
        const startMs = fromMs + first * stepMs;
        const known = values.slice(0, Math.max(0, Math.floor((atMs - startMs) / stepMs) + 1));
        const own = { fromMs: startMs, stepMs, points: known.length };
        return resample({ ...own, lines: [{ ...line, values: known }] }, query).lines;
      })
      .filter(hasValues);
    const peak = ({ values }: Line): number => Math.max(...values.map((value) => value ?? 0));
    const memory = lines.filter(({ quantity }) => quantity === 'memory');
    const rollouts = [...(this.#rolloutsMs.get(workloadKey(query.workload)) ?? [])].filter(
      (ms) => ms <= atMs,
    );
    return {
      ...rolloutsIn(query, rollouts),
      fromMs: query.fromMs,
      stepMs: query.stepMs,
      points: query.points,
      lines: [
        ...memory.sort((a, b) => peak(b) - peak(a)).slice(0, MAX_CONTAINERS),
        ...lines.filter(({ quantity }) => quantity !== 'memory'),
      ],
    };
  }

  #note({ type, resource, object }: ModelChange, atMs: UnixMs): void {
    const byName = this.#versions.getOrInsert(resource, new Map());
    const key = `${object.metadata.namespace}/${object.metadata.name}`;
    const versions = byName.getOrInsert(key, []);
    // A policy's status changes all the time: a version for each frame is enough.
    const frameOf = (timeMs: UnixMs): number => Math.ceil(timeMs / this.#frameMs);
    const isReplaced =
      resource.endsWith('policies') && frameOf(versions.at(-1)?.atMs ?? 0) === frameOf(atMs);
    if (isReplaced) versions.pop();
    versions.push({ atMs, object: type === 'DELETED' ? null : { ...object } });
  }

  #extend(workload: string, line: Line, first: number): void {
    const tracks = this.#tracks.getOrInsert(workload, new Map());
    const track = tracks.getOrInsert(lineKey(line), { line, first, values: [] });
    track.line = line;
    while (track.values.length < first - track.first + line.values.length) track.values.push(null);
    for (const [index, value] of line.values.entries())
      if (value !== null) track.values[first - track.first + index] = value;
  }
}
