// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import { FAILS_ALONE, NOT_BY_POD } from '../../../base/domain/actions/trial.ts';
import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import { UNANSWERED } from '../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { percent } from '../../../base/domain/text/format.ts';
import { SeasonalBaseline } from '../../../theory/series/seasonal-baseline.ts';
import { baselineSchema } from '../../core/saved-schemas.ts';
import { RequestLedger } from '../../requests/ledger.ts';
import { TrafficStore } from '../../requests/traffic/traffic-store.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import { Blocks } from '../blocks.ts';
import { Excess, harmWording, WORSE } from '../excess.ts';
import { Backfill } from '../history.ts';
import { shareFalls } from '../rechecks.ts';
import { NO_REQUESTS, SliceReader } from '../slice-reader.ts';
import { FailingPod } from './failing-pod.ts';
import { mayEndByRestart } from './self-healing.ts';
import { MAX_BASELINE, respondsAgain, UnansweredRequests } from './unanswered.ts';

class ErrorWatch implements Watch {
  readonly #reader = new SliceReader();
  readonly #blocks = new Blocks();
  readonly #baseline = new SeasonalBaseline();
  readonly #backfill = new Backfill();
  readonly #excess = new Excess();
  readonly #unanswered: UnansweredRequests;
  readonly #increase: number;
  /** An alarm that has ended shows that the workload is fine, even without a baseline. */
  #hasFired = false;
  #isReported = false;
  /** Kept only during an alarm. */
  #failingPod: FailingPod | undefined;

  constructor(increase: number) {
    this.#increase = increase;
    this.#unanswered = new UnansweredRequests(increase);
  }

  get #limit(): number {
    return 2 * Math.min(MAX_BASELINE, this.#baseline.usual?.high ?? MAX_BASELINE) + this.#increase;
  }

  save(): unknown {
    return this.#baseline.save('high');
  }

  restore(saved: unknown): void {
    this.#baseline.restore(baselineSchema.parse(saved));
  }

  recheck({ classification, key, measures }: RecordedFault): Recheck | null {
    if (classification === UNANSWERED) return respondsAgain(key, measures['limitShare'] ?? 0);
    return shareFalls({ share: measures['errorShare'], limit: measures['limitShare'] ?? 0 });
  }

  /** The pods' own errors come first. Callers report later, and must not delay the end of a fault that the pods show. */
  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const own = this.#lookAtPods(view, nowMs);
    if (own.state === 'firing') this.#unanswered.restart(nowMs);
    const unanswered = this.#unanswered.look(view, own.seen !== undefined, this.#limit, nowMs);
    this.#hasFired ||= unanswered !== null;
    const found = unanswered ?? own;
    const isFiring = found.state === 'firing';
    this.#isReported = isFiring && (this.#isReported || !mayEndByRestart(found, view, nowMs));
    return isFiring && !this.#isReported ? { ...found, state: 'suspect' } : found;
  }

  #withFailingPod(
    { containers, workload, use }: WorkloadView,
    measures: Record<string, number>,
    nowMs: UnixMs,
  ): Pick<Finding, 'measures' | 'blame'> {
    const [pods, uid] = [this.#failingPod, this.#failingPod?.uid];
    const hasSource = (isShare: boolean) =>
      use(RequestLedger).hasSource(workload.uid, (each) => each.isShare === isShare, nowMs);
    if (hasSource(true) && !hasSource(false)) return { measures: { ...measures, [NOT_BY_POD]: 1 } };
    return containers.some(({ ref }) => ref.pod.uid === uid)
      ? {
          measures: { ...measures, [FAILS_ALONE]: 1 },
          blame: ({ ref }) => Number(ref.pod.uid === uid),
        }
      : { measures, blame: ({ ref }) => Number(!pods?.isWorking(ref.pod.uid)) };
  }

  #lookAtPods(view: WorkloadView, nowMs: UnixMs): Finding {
    this.#backfill.offer(view, nowMs, [this.#baseline, 'errorShare']);
    const excess = this.#excess;
    const slices = view.use(TrafficStore).served(view.workload, nowMs);
    const withStatus = slices.filter(({ whole }) => whole.tellsErrors);
    for (const slice of this.#reader.next(withStatus, nowMs)) {
      const { whole } = slice;
      excess.ofErrors(slice, whole, this.#limit);
      this.#hasFired ||= excess.state === 'firing';
      this.#failingPod =
        excess.state === 'fine' ? undefined : (this.#failingPod ?? new FailingPod());
      this.#failingPod?.add(slice);
      const block = this.#blocks.add(whole, slice, excess.state === 'fine');
      if (block !== null) this.#baseline.add(slice.toMs, block.tally.errorShare, block.isOrdinary);
    }
    const seen = this.#reader.seen(nowMs);
    if (seen === null) {
      const lacksStatus = withStatus.length === 0 && slices.some(({ parts }) => parts.size > 0);
      return lacksStatus
        ? { state: 'unknown', summary: 'its metrics carry no status' }
        : NO_REQUESTS;
    }
    const limitShare = this.#limit;
    if (excess.state !== 'fine') {
      return {
        ...excess.found,
        failingMs: excess.confirmedMs,
        classification: 'errors',
        summary: `${percent(excess.share)} of requests fail; up to ${percent(limitShare)} would be normal`,
        wording: harmWording(excess.share, ['fail', 'failed']),
        seen,
        ...this.#withFailingPod(
          view,
          { errorShare: excess.share, limitShare, ...excess.earlyMeasure },
          nowMs,
        ),
      };
    }
    if (this.#baseline.usual === null && !this.#hasFired) {
      return { state: 'unknown', summary: 'its baseline error rate is still being learned', seen };
    }
    const summary = `no more than ${percent(limitShare)} of requests fail`;
    return { state: 'fine', summary, seen, measures: { limitShare } };
  }
}

export const errorRate = defineSymptom({
  id: 'ErrorRate',
  title: 'More requests fail than usual',
  needs: ['traces', 'metrics'],
  quantity: 'request.errors',
  params: z
    .object({
      minIncreasePercent: z
        .int()
        .min(1)
        .max(80)
        .optional()
        .describe(
          `Percentage of requests that may fail above twice the usual error rate. Defaults to ${WORSE.errorPercent}.`,
        ),
    })
    .describe('Watches for workloads whose error rate is higher than usual.'),
  reference: 'Page 1954 (cumulative sums), Reynolds and Stoumbos 1999 (of a proportion)',
  watch: ({ minIncreasePercent = WORSE.errorPercent }) => new ErrorWatch(minIncreasePercent / 100),
});
