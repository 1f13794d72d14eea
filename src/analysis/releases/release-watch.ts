// SPDX-License-Identifier: Apache-2.0
/**
 * Follows the releases of one workload with the comparison of the `rolloutRegression` detector. The current template
 * comes from the workload's controller, because pods do not show a rollback until it has finished.
 */

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import {
  isSameRelease,
  mayReplace,
  type ReleaseId,
  type ReleaseResult,
  type RequestSummary,
  type WatchedRelease,
} from '../../base/domain/diagnosis/release.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Tally } from '../histograms/tally.ts';
import { TrafficStore } from '../requests/traffic/traffic-store.ts';
import { SliceReader } from '../symptoms/slice-reader.ts';
import type { Finding, WorkloadView } from '../triggers/symptom.ts';
import type { Rollout } from '../workloads/templates.ts';
import { RolloutWatch, rolloutParams } from './regression/detector.ts';
import { TemplateHealth } from './regression/template-health.ts';
import { verdictOf } from './verdict.ts';

/** A release without a predecessor is not evaluated if its pods are older than this when first seen. */
const RECENT_MS = 600_000;
/** As in the detector: how long a pod must run to be proven to work. */
const RUNS_MS = 15_000;

/** A bad release kept this long becomes the baseline, or a deliberately slower one would fail all later ones. */
const ACCEPTED_MS = 86_400_000;

const rounded = (value: number | null): number | undefined =>
  value === null ? undefined : Number(value.toPrecision(2));

const summaryOf = (requests: Tally | undefined): RequestSummary | undefined =>
  requests === undefined || requests.samples === 0
    ? undefined
    : {
        requests: Math.round(requests.samples),
        errorPercent: rounded(requests.tellsErrors ? 100 * requests.errorShare : null),
        p50Ms: rounded(requests.estimateMs(0.5)),
        p95Ms: rounded(requests.estimateMs(0.95)),
        meanMs: rounded(requests.meanMs),
      };

/** One release while it is compared, and afterwards. */
interface ReleaseAttempt {
  readonly id: ReleaseId;
  readonly rollout: Rollout | null;
  readonly startedAtMs: UnixMs;
  readonly reader: SliceReader;
  /** Unlike the detector's, this excludes requests from an earlier release of the same template. */
  readonly health: TemplateHealth;
  comparison: RolloutWatch['comparison'];
  ranAtMs: UnixMs | null;
  result: ReleaseResult;
  /** Why the result is Bad. */
  fault?: Finding;
  changedAtMs: UnixMs;
  isClosed: boolean;
}

const STARTING: ReleaseResult = {
  verdict: 'Pending',
  reason: 'Starting',
  message: 'it has no pod',
};
const NOT_OBSERVED: ReleaseResult = {
  verdict: 'Inconclusive',
  reason: 'NotObserved',
  message: 'it was rolled out before Homeostat watched the workload',
};

const oldest = (containers: readonly ContainerFacts[]): ContainerFacts | undefined =>
  containers.toSorted((a, b) => a.podCreatedAtMs - b.podCreatedAtMs)[0];

export class ReleaseWatch {
  readonly #watch: RolloutWatch;
  #attempt: ReleaseAttempt | null = null;
  #wasAborted = false;
  #wasBad = false;
  /** At the last evaluation, only pods of the current release were Ready. */
  #hasServedAlone = false;
  /** Start of the first release after the baseline; `null`: the last release became the baseline. */
  #unprovenSinceMs: UnixMs | null = null;

  constructor(params: unknown) {
    this.#watch = new RolloutWatch(rolloutParams.safeParse(params).data ?? {});
  }

  /** The current release; `null`: none is known yet. */
  get attempt(): Readonly<ReleaseAttempt> | null {
    return this.#attempt;
  }

  /** Returns whether the workload has a release that {@link look} has not seen. */
  isNew({ current, isAborted }: WatchedRelease): boolean {
    if (current === null) return false;
    const isRetry = this.#wasAborted && !isAborted;
    return this.#attempt === null || isRetry || !isSameRelease(this.#attempt.id, current);
  }

  /** @param view `null`: the workload has no pod */
  look(watched: WatchedRelease, view: WorkloadView | null, nowMs: UnixMs): void {
    const { current, isAborted } = watched;
    if (current !== null) {
      if (this.isNew(watched)) this.#attempt = this.#begin(current, view?.containers ?? [], nowMs);
      this.#wasAborted = isAborted;
      this.#wasBad = watched.isBad || watched.isWorse === true;
    }
    if (view === null) return;
    const attempt = this.#attempt;
    const ready = view.containers.filter(({ podReady }) => podReady);
    this.#hasServedAlone =
      ready.length > 0 && ready.every(({ templateHash }) => templateHash === attempt?.id.template);
    const finding = this.#watch.look({ ...view, rollout: attempt?.rollout ?? null }, nowMs);
    if (attempt !== null && current !== null && watched.isBad) attempt.isClosed = true;
    if (attempt !== null && !attempt.isClosed) this.#compare(attempt, finding, view, nowMs);
  }

  #begin(id: ReleaseId, containers: readonly ContainerFacts[], nowMs: UnixMs): ReleaseAttempt {
    const { template } = id;
    const isFirst = this.#attempt === null;
    const others = containers.filter(({ templateHash }) => templateHash !== template);
    const former = isFirst ? oldest(others)?.templateHash : this.#nextBaseline(nowMs);
    this.#watch.forgetRegression();
    const own = containers.filter(({ templateHash }) => templateHash === template);
    const startedAtMs = (isFirst ? oldest(own)?.podCreatedAtMs : undefined) ?? nowMs;
    const isOld = former === undefined && nowMs - startedAtMs > RECENT_MS;
    return {
      id,
      startedAtMs,
      reader: new SliceReader(),
      health: new TemplateHealth(),
      rollout:
        former === undefined ? null : { template, former, sinceMs: startedAtMs, isReturn: false },
      comparison: null,
      ranAtMs: null,
      changedAtMs: nowMs,
      isClosed: isOld,
      result: isOld ? NOT_OBSERVED : { ...STARTING, baseline: former },
    };
  }

  /** A release that was or may be bad cannot be the baseline, or an equally bad successor would pass. */
  #nextBaseline(nowMs: UnixMs): string | undefined {
    if (this.#attempt === null) return undefined;
    const { id, rollout, result, startedAtMs } = this.#attempt;
    const isBad = this.#wasBad || result.verdict === 'Bad';
    const isOpen = result.verdict === 'Pending' || result.reason === 'Unclear';
    const sinceMs = this.#unprovenSinceMs ?? startedAtMs;
    const isKept = this.#hasServedAlone && nowMs - sinceMs >= ACCEPTED_MS;
    const isBaseline = isKept || !(isBad || isOpen || this.#wasAborted);
    this.#unprovenSinceMs = isBaseline ? null : sinceMs;
    if (isBaseline) return id.template;
    return rollout?.former ?? (isBad ? undefined : id.template);
  }

  #compare(attempt: ReleaseAttempt, finding: Finding, view: WorkloadView, nowMs: UnixMs): void {
    const { id, reader, health } = attempt;
    const slices = view
      .use(TrafficStore)
      .served(view.workload, nowMs)
      .filter(({ parts }) => parts.has(id.template));
    for (const { parts } of reader.next(slices, nowMs)) {
      const requests = parts.get(id.template);
      if (requests !== undefined) health.serve(requests);
    }
    const runs = ({ templateHash, podReady, startedAtMs }: ContainerFacts): boolean =>
      templateHash === id.template && podReady && nowMs - (startedAtMs ?? nowMs) >= RUNS_MS;
    if (view.containers.some(runs)) attempt.ranAtMs ??= nowMs;
    attempt.comparison ??= this.#watch.comparison;
    const { trial, former } = attempt.comparison ?? {};
    const after = health.served;
    const verdict = verdictOf({
      finding,
      trial,
      after,
      withinMs: this.#watch.withinMs,
      isServing: reader.seen(nowMs) !== null,
      ranMs: attempt.ranAtMs === null ? null : nowMs - attempt.ranAtMs,
    });
    if (verdict.verdict === 'Bad') attempt.fault = finding;
    // Bad is final only once it is stored: the pods may have been waiting for a migration, or for a dependency.
    if (attempt.result.verdict === 'Bad' || mayReplace(attempt.result.verdict, verdict.verdict)) {
      const requests = { before: summaryOf(trial?.before), after: summaryOf(after) };
      attempt.result = { ...verdict, baseline: former, ...requests };
      attempt.changedAtMs = nowMs;
    }
    const now = attempt.result.verdict;
    attempt.isClosed = now !== 'Pending' && this.#watch.comparison === null;
  }
}
