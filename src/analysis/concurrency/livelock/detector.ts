// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import type { ConcurrencyKind } from '../../../base/domain/evidence/concurrency.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { CONCURRENCY_ATTRIBUTES } from '../../../base/domain/telemetry/telemetry.ts';
import { evaluationsSince } from '../../symptoms/crashes.ts';
import { observedFor } from '../../symptoms/rechecks.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import { ObservationStore } from '../observation/observation-store.ts';
import { ContestedFields } from './contested-fields.ts';
import { FIGHT_SHOWS_MS, fightsOver } from './controller-fights.ts';
import type { Loop } from './loop.ts';
import { MEMORY_MS, Redeliveries } from './redeliveries.ts';
import { attemptsFall, RetryStorms } from './retry-storms.ts';

/** After an operator restart, an ongoing loop needs this long to show again. */
const LEARNING_MS = 60_000;
/** Limit on reported retry storms, and on reported partitions. */
const MAX_LOOPS = 4;

const CLASSES: Partial<Record<ConcurrencyKind, string>> = {
  RetryStorm: 'retry-storm',
  RepeatedMessage: 'repeated-message',
  ControllerFight: 'controller-fight',
};

const isFight = ({ finding }: Loop): boolean => finding.kind === 'ControllerFight';

const mostImportant = (loops: readonly Loop[]): readonly Loop[] =>
  loops
    .toSorted((a, b) => Number(b.isConfirmed) - Number(a.isConfirmed) || a.sinceMs - b.sinceMs)
    .slice(0, MAX_LOOPS);

/** Checks one workload for retry storms, redelivered messages and controller fights. */
export class LivelockWatch implements Watch {
  readonly #storms = new RetryStorms();
  readonly #redeliveries = new Redeliveries();
  #cursor = 0;
  #firstMs: UnixMs | undefined;
  #sinceMs: UnixMs | undefined;
  /** Traces showed a loop, and none has arrived since it was last reported. */
  #awaitsTraces = false;

  recheck(fault: RecordedFault): Recheck {
    if (fault.classification === CLASSES.RetryStorm) return attemptsFall(fault);
    return observedFor(
      fault.classification === CLASSES.ControllerFight ? FIGHT_SHOWS_MS : MEMORY_MS,
    );
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    this.#firstMs ??= nowMs;
    const seen = evaluationsSince(this.#firstMs, nowMs);
    const loops = [
      ...this.#tracedLoops(view, nowMs),
      ...fightsOver(view.use(ContestedFields).of(view.workload.uid), nowMs),
    ];
    const confirmed = loops.filter(({ isConfirmed }) => isConfirmed);
    const [first = loops[0]] = confirmed;
    if (first !== undefined) {
      if (confirmed.length > 0) this.#sinceMs ??= first.sinceMs;
      const { kind, summary } = first.finding;
      // Unconfirmed loops stay out of an Incident, unless the guards need them: a fight alone may not block scaling.
      const listed = confirmed.length > 0 && !confirmed.every(isFight) ? confirmed : loops;
      return {
        state: confirmed.length > 0 ? 'firing' : 'suspect',
        classification: CLASSES[kind] ?? 'livelock',
        key: first.finding.subject,
        summary,
        seen,
        sinceMs: this.#sinceMs ?? first.sinceMs,
        traceIds: first.traceIds,
        measures: first.measures,
        concurrency: [first, ...listed.filter((each) => each !== first)].map(
          (each) => each.finding,
        ),
      };
    }
    if (this.#awaitsTraces)
      return {
        state: 'unknown',
        summary: 'no request or message has been traced since the loop',
        seen,
      };
    if (nowMs - this.#firstMs < LEARNING_MS)
      return { state: 'unknown', summary: 'it has been watched for less than a minute', seen };
    this.#sinceMs = undefined;
    return { state: 'fine', summary: 'no retry storm, repeated message or contested field', seen };
  }

  #tracedLoops(view: WorkloadView, nowMs: UnixMs): readonly Loop[] {
    const observation = view.use(ObservationStore).read(view.workload, nowMs);
    const { requests, cursor } = observation.finished(this.#cursor);
    this.#cursor = cursor;
    const ordered = requests
      .filter(({ isProbe }) => !isProbe)
      .sort((a, b) => a.startMs - b.startMs);
    this.#storms.add(ordered, nowMs);
    this.#redeliveries.add(ordered);
    const loops = [this.#redeliveries, this.#storms].flatMap((check) =>
      mostImportant(check.loops(nowMs, observation.isSampled)),
    );
    if (loops.some(({ isConfirmed }) => isConfirmed)) this.#awaitsTraces = true;
    else if (ordered.length > 0) this.#awaitsTraces = false;
    return loops;
  }
}

/** Finds work that repeats without progress. Neither a restart nor more replicas end it. */
export const livelock = defineSymptom({
  id: 'Livelock',
  title: 'Requests, messages or controllers repeat their work without progress',
  needs: ['traces'],
  wantedAttributes: CONCURRENCY_ATTRIBUTES,
  quantity: 'livelock',
  params: z
    .object({})
    .describe(
      'Watches for retry storms, for a consumer that processes the same offset again and again, and for two controllers that keep reverting one field. While one lasts, the workload is not restarted for a symptom, and autoscaling is held back.',
    ),
  reference:
    'retries as a sustaining effect: Bronson et al. 2021, "Metastable Failures in Distributed Systems"; field managers: Kubernetes, "Server-Side Apply"',
  watch: () => new LivelockWatch(),
});
