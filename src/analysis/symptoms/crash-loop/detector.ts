// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import { typeOfTermination } from '../../../base/domain/evidence/observation.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import {
  CRASHES,
  type Crashed,
  Crashes,
  crashText,
  evaluationsSince,
  hasOutlived,
  hasRun,
  MAX_CRASHES,
} from '../crashes.ts';

/** A loop goes on between its crashes, until a Ready container has outlived its previous run. */
const nextCrashDueMs = ({ facts, calmMs }: Crashed): UnixMs =>
  facts.podReady && facts.startedAtMs !== null ? facts.startedAtMs + calmMs / 2 : Infinity;

class CrashWatch implements Watch {
  readonly #crashes = new Crashes();
  readonly #minCrashes: number;
  #firstMs: UnixMs | undefined;
  /** The current crash loop, until it is proven to be over. */
  #loop: { readonly sinceMs: UnixMs; readonly calmMs: number } | null = null;

  constructor(minCrashes: number) {
    this.#minCrashes = minCrashes;
  }

  recheck(fault: RecordedFault): Recheck {
    return ({ view }, nowMs) => hasOutlived(fault, view.containers, nowMs);
  }

  look({ containers }: WorkloadView, nowMs: UnixMs): Finding {
    this.#firstMs ??= nowMs;
    const seen = evaluationsSince(this.#firstMs, nowMs);
    const crashed = this.#crashes.follow(containers, nowMs);
    const [worst] = crashed;
    if (worst !== undefined) {
      const sinceMs = this.#loop?.sinceMs ?? worst.sinceMs;
      const looping = crashed.filter(({ timesMs }) => timesMs.length >= this.#minCrashes);
      if (looping.length > 0) this.#loop = { sinceMs, calmMs: worst.calmMs };
      const blamed = new Set((looping.length > 0 ? looping : crashed).map(({ facts }) => facts));
      return {
        state: looping.length > 0 ? 'firing' : 'suspect',
        classification: looping.length > 0 ? 'crash-loop' : 'crashed',
        summary: crashText(worst),
        wording: { type: typeOfTermination(worst.facts.lastTermination?.reason) },
        seen,
        sinceMs,
        lastBadMs: Math.max(...crashed.map(({ facts }) => facts.startedAtMs ?? nowMs)),
        harmSeenMs: Math.min(nowMs, Math.max(...crashed.map(nextCrashDueMs))),
        measures: {
          crashes: worst.timesMs.length,
          loopingContainers: looping.length,
          calmMs: worst.calmMs,
        },
        blame: (facts) => Number(blamed.has(facts)),
      };
    }
    // A replacement that has not crashed yet proves nothing until it has run longer than its predecessor.
    const loop = this.#loop;
    const isProven =
      loop === null
        ? containers.some(({ startedAtMs }) => startedAtMs !== null)
        : containers.every((facts) => hasRun(facts, loop.calmMs, nowMs));
    if (!isProven) return { state: 'unknown', summary: 'its containers have not run yet', seen };
    this.#loop = null;
    return { state: 'fine', summary: 'no container keeps crashing', seen };
  }
}

export const crashLoop = defineSymptom({
  id: 'CrashLoop',
  title: 'A container keeps crashing',
  needs: [],
  quantity: 'k8s.container.restart.count',
  params: z
    .object({
      crashes: z
        .int()
        .min(2)
        .max(MAX_CRASHES)
        .optional()
        .describe(
          `Number of terminations of one container, each within 15 minutes of the last, that make a crash loop. Defaults to ${CRASHES}.`,
        ),
    })
    .describe('Watches for containers that keep crashing.'),
  reference: 'the back-off of the kubelet (Kubernetes, "Pod Lifecycle")',
  watch: ({ crashes = CRASHES }) => new CrashWatch(crashes),
});
