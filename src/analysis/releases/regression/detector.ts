// SPDX-License-Identifier: Apache-2.0
/**
 * Compares the pods of a new template with those of the last good one: side by side while both run, then with the
 * previous pods' last requests. `timeline.ts` decides whether a fault follows the new pods. A rollback to a good
 * template never fires, and is fine once the template works as before.
 */

import { z } from 'zod';
import { durationFrom } from '../../../api/scalars.ts';
import type { ContainerFacts } from '../../../base/domain/cluster/entity.ts';
import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import { text } from '../../core/saved-schemas.ts';
import { TrafficStore } from '../../requests/traffic/traffic-store.ts';
import { Crashes, evaluationsSince, hasOutlived } from '../../symptoms/crashes.ts';
import { mostSevere } from '../../symptoms/excess.ts';
import { shareFalls } from '../../symptoms/rechecks.ts';
import { SliceReader } from '../../symptoms/slice-reader.ts';
import { MEAN, P95 } from '../../symptoms/statistics.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import type { Rollout } from '../../workloads/templates.ts';
import { TemplateComparison } from './template-comparison.ts';
import { TemplateHealth, templateHealthSchema } from './template-health.ts';

const WITHIN = '5m';
/** How many templates without pods are kept. */
const KEPT = 4;

export const rolloutParams = z
  .object({
    within: durationFrom('30s', '24h')
      .optional()
      .describe(
        `A fault that begins later than this after the rollout has finished is not attributed to it. Defaults to ${WITHIN}.`,
      ),
    readyWithin: durationFrom('5s', '24h')
      .optional()
      .describe(
        'Time from creation within which the first new pod must be Ready. Defaults to three times what previous pods took, between 1m and 10m, counted from its start; 2m more if it does not start. While previous pods serve, also at least what its startup probe allows, or 10m for init containers and scheduling.',
      ),
  })
  .describe('Watches for rollouts whose pods perform worse than those of the previous template.');

interface OpenComparison {
  readonly template: string;
  /** The baseline template; after a rollback, the template itself. */
  readonly former: string;
  readonly trial: TemplateComparison;
  /** Reads the slices in which the template has requests. */
  readonly reader: SliceReader;
  /** When it was first seen to run. */
  ranMs?: UnixMs;
}

const savedSchema = z.object({ template: text, former: text, yardstick: templateHealthSchema });

/**
 * After an operator restart there is no baseline to compare with. So the recorded template is checked against the
 * recorded values or, once it has no pods, its replacement is.
 */
const recheckOf = (fault: RecordedFault): Recheck | null => {
  const { classification, key, measures } = fault;
  const podsOf = ({ containers }: WorkloadView) =>
    containers.filter(({ templateHash }) => key === undefined || templateHash === key);
  if (classification === 'crashes' || classification === 'never-ready') {
    return ({ view }, nowMs) => {
      const own = podsOf(view);
      if (own.length === 0) return view.containers.some(({ podReady }) => podReady);
      if (classification === 'crashes') return hasOutlived(fault, own, nowMs);
      return own[key === undefined ? 'every' : 'some'](({ podReady }) => podReady);
    };
  }
  const { boundMs, errorShare, slowShare, limitShare = 0 } = measures;
  return shareFalls({
    boundMs,
    share: errorShare ?? slowShare,
    limit: limitShare,
    statistic: 'meanMs' in measures ? MEAN : P95,
    // The pods of the previous template must not dilute a canary.
    calls: ({ parts, whole }, view) =>
      key !== undefined && podsOf(view).length > 0 ? parts.get(key) : whole,
  });
};

/** Compares each new template of one workload. Release verdicts use it too. */
export class RolloutWatch implements Watch {
  readonly recheck = recheckOf;
  readonly #reader = new SliceReader();
  readonly #crashes = new Crashes();
  readonly #healthByTemplate = new Map<string, TemplateHealth>();
  readonly withinMs: number;
  readonly #readyWithinMs: number | null;
  #firstMs: UnixMs | undefined;
  #rollout: Rollout | null = null;
  #current: OpenComparison | null = null;
  /** A bad rollout found before the operator restarted; kept until the next evaluation. */
  #restored: Pick<OpenComparison, 'template' | 'former'> | null = null;

  constructor({ within = WITHIN, readyWithin }: z.output<typeof rolloutParams>) {
    this.withinMs = durationMs(within);
    this.#readyWithinMs = readyWithin === undefined ? null : durationMs(readyWithin);
  }

  /** The comparison in progress; `null`: it has ended, or there is nothing to compare with. */
  get comparison(): Pick<OpenComparison, 'former' | 'trial'> | null {
    return this.#current;
  }

  /** Makes the next comparison use the template that its rollout names, even if that one was found worse. */
  forgetRegression(): void {
    if (this.#current !== null) this.#healthOf(this.#current.template).hasRegressed = false;
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    this.#firstMs ??= nowMs;
    this.#follow(view.containers, nowMs);
    if (view.rollout !== this.#rollout) this.#current = view.rollout && this.#open(view.rollout);
    if (view.rollout !== null && view.rollout.template === this.#restored?.template)
      this.#current = this.#open({ ...view.rollout, ...this.#restored });
    [this.#rollout, this.#restored] = [view.rollout, null];
    const open = this.#current;
    for (const slice of this.#reader.next(
      view.use(TrafficStore).served(view.workload, nowMs),
      nowMs,
    )) {
      for (const [hash, requests] of slice.parts) this.#healthByTemplate.get(hash)?.serve(requests);
      if (!open || !slice.parts.has(open.template)) continue;
      open.reader.next([slice], nowMs);
      open.trial.take(slice, open.template, open.former);
    }
    const seen = evaluationsSince(this.#firstMs, nowMs);
    if (open === null) {
      return { state: 'fine', summary: 'no recent release shows a fault', seen };
    }
    const finding = this.#evaluate(open, nowMs);
    const blame = (facts: ContainerFacts): number =>
      facts.templateHash === open.template ? Number.EPSILON + (finding.blame?.(facts) ?? 0) : 0;
    return { seen, ...finding, blame };
  }

  /**
   * Saves only a rollout that was found bad. For any other, the restarted operator would have missed the good start
   * that clears it of a later fault.
   */
  save(): unknown {
    if (this.#current === null || !this.#healthOf(this.#current.template).hasRegressed)
      return undefined;
    const { template, former } = this.#current;
    return { template, former, yardstick: this.#healthOf(former).save() };
  }

  restore(saved: unknown): void {
    const { template, former, yardstick } = savedSchema.parse(saved);
    this.#healthOf(former).restore(yardstick);
    this.#healthOf(template).hasRegressed = true;
    this.#restored = { template, former };
  }

  #healthOf(hash: string): TemplateHealth {
    return this.#healthByTemplate.getOrInsertComputed(hash, () => new TemplateHealth());
  }

  #follow(containers: readonly ContainerFacts[], nowMs: UnixMs): void {
    const staying = containers.filter(({ podLeaving }) => podLeaving !== true);
    const crashed = this.#crashes.follow(staying, nowMs);
    const byTemplate = Map.groupBy(staying, ({ templateHash }) => templateHash);
    for (const hash of new Set([...this.#healthByTemplate.keys(), ...byTemplate.keys()])) {
      const own = crashed.filter(({ facts }) => facts.templateHash === hash);
      this.#healthOf(hash).follow(byTemplate.get(hash) ?? [], own, nowMs);
    }
    const gone = [...this.#healthByTemplate]
      .filter(([hash]) => !byTemplate.has(hash) && hash !== this.#current?.former)
      .sort(([, a], [, b]) => b.presentMs - a.presentMs);
    for (const [hash] of gone.slice(KEPT)) this.#healthByTemplate.delete(hash);
  }

  /** A template whose pods were never Ready is no baseline, so the one that served before it stays that. */
  #lastToServe(last: string, template: string): string {
    if (this.#healthByTemplate.get(last)?.hasBeenReady === true) return last;
    const [served] = [...this.#healthByTemplate]
      .filter(([hash, health]) => hash !== template && health.hasBeenReady && !health.hasRegressed)
      .sort(([, a], [, b]) => b.presentMs - a.presentMs);
    return served?.[0] ?? last;
  }

  /** `null` if the previous template was never observed. */
  #open({ template, former: last, isReturn }: Rollout): OpenComparison | null {
    const own = this.#healthOf(template);
    const before = this.#current;
    const wasBad = before !== null && this.#healthOf(before.template).hasRegressed;
    const good = wasBad ? before.former : this.#lastToServe(last, template);
    const former = isReturn && !own.hasRegressed ? template : good;
    const yardstick = this.#healthByTemplate.get(former);
    if (yardstick === undefined) return null;
    const trial = new TemplateComparison(own, yardstick, this.#readyWithinMs);
    return { template, former, trial, reader: new SliceReader() };
  }

  #evaluate(open: OpenComparison, nowMs: UnixMs): Finding {
    const { template, former } = open;
    const own = this.#healthOf(template);
    if (own.containers.length === 0) {
      return { state: 'unknown', summary: 'the current release has no pod' };
    }
    const fault = this.#fault(open, nowMs);
    if (fault === undefined) return this.#findingWithoutFault(open, nowMs);
    if (template === former) {
      return { state: 'unknown', summary: `back at the previous release, but ${fault.summary}` };
    }
    own.hasRegressed ||= fault.state === 'firing';
    const verb = fault.state === 'firing' ? 'is' : 'may be';
    return {
      ...fault,
      key: template,
      summary: `the new release ${verb} worse than the previous one: ${fault.summary}`,
    };
  }

  #fault({ trial, reader }: OpenComparison, nowMs: UnixMs): Finding | undefined {
    const [ofPods, ofRequests] = [trial.faultOfPods(nowMs), trial.faultOfRequests()];
    if (ofRequests === undefined) return ofPods;
    const seen = reader.seen(nowMs);
    if (seen === null)
      return ofPods ?? { state: 'unknown', summary: 'its request telemetry has stopped' };
    return mostSevere([...(ofPods === undefined ? [] : [ofPods]), { ...ofRequests, seen }]);
  }

  #findingWithoutFault(open: OpenComparison, nowMs: UnixMs): Finding {
    const { template, former, trial } = open;
    if (!trial.hasRun(nowMs)) {
      return { state: 'unknown', summary: 'the current release has no running, Ready pod yet' };
    }
    open.ranMs ??= nowMs;
    const aloneMs = Math.max(
      open.ranMs,
      template === former ? 0 : this.#healthOf(former).presentMs,
    );
    if (nowMs - aloneMs > this.withinMs) this.#current = null;
    if (!trial.hasServed) {
      return { state: 'unknown', summary: 'the current release has served too few requests' };
    }
    this.#healthOf(template).hasRegressed = false;
    if (trial.hasOtherFault) {
      return {
        state: 'fine',
        summary:
          'requests fail or are slow, but that did not begin with the pods of the new release',
      };
    }
    const verdict =
      template === former
        ? 'the previous release is back and works'
        : 'the new release is no worse than the previous one';
    const timed = trial.comparesDurations === null ? '; latency was not compared' : '';
    const caveat = trial.comparesRequests ? timed : '; no requests were compared';
    return { state: 'fine', summary: `${verdict}${caveat}` };
  }
}

export const rolloutRegression = defineSymptom({
  id: 'RolloutRegression',
  title: 'A new pod template fails, is slow, crashes or is never Ready, unlike the previous one',
  needs: ['traces', 'metrics'],
  quantity: 'k8s.pod.template',
  params: rolloutParams,
  reference:
    'canary analysis (Beyer et al. 2018, The Site Reliability Workbook) by cumulative sums',
  watch: (params) => new RolloutWatch(params),
});
