// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { durationFrom } from '../../api/scalars.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { counted } from '../../base/domain/text/format.ts';
import { SLICE_MS } from '../requests/traffic/slices.ts';
import { defineSymptom, type Finding, type Watch, type WorkloadView } from '../triggers/symptom.ts';
import { LogSearches, MAX_MATCHES, MAX_TEXTS } from './log-searches.ts';

const params = z
  .object({
    contains: z
      .string()
      .min(3)
      .max(200)
      .describe(
        'Required. Plain text, in any case, within the first 512 bytes of a log record or of its exception.',
      ),
    minLines: z
      .int()
      .min(1)
      .max(MAX_MATCHES)
      .optional()
      .describe('How many records must have it. Defaults to 1.'),
    within: durationFrom('1m', '1h')
      .optional()
      .describe(
        'The time in which they are counted. The trigger ends after as long without one, or with the pods that logged them. Defaults to 5m.',
      ),
  })
  .describe(
    'Watches for a text in OTLP logs. Only a rule acts on it, and always asks for approval.',
  );

class TextWatch implements Watch {
  readonly #params: z.output<typeof params>;
  #sinceMs: UnixMs | undefined;

  constructor(given: z.output<typeof params>) {
    this.#params = given;
  }

  look({ use, workload, containers }: WorkloadView, nowMs: UnixMs): Finding {
    const { contains, minLines = 1, within = '5m' } = this.#params;
    const search = use(LogSearches).read(workload.uid, contains, nowMs);
    if (search === null)
      return {
        state: 'unknown',
        summary: `its logs are searched for ${MAX_TEXTS} other texts, which is the limit`,
      };
    const fromMs = nowMs - durationMs(within);
    const recent = search.matches.filter(({ atMs }) => atMs > fromMs);
    const seen = {
      fromMs,
      toMs: nowMs,
      samples: durationMs(within) / SLICE_MS,
      intervalMs: SLICE_MS,
    };
    const text = JSON.stringify(contains);
    if (recent.length >= minLines) this.#sinceMs ??= Math.min(...recent.map(({ atMs }) => atMs));
    // What a pod has logged says nothing about its replacement.
    const pods = new Set(containers.map(({ ref }) => ref.pod.uid));
    if (!recent.some(({ podUid }) => pods.has(podUid))) this.#sinceMs = undefined;
    if (this.#sinceMs !== undefined)
      return {
        state: 'firing',
        classification: 'text',
        wording: { topic: `logged ${text}` },
        summary: `it has logged ${text} in at least ${counted(recent.length, 'line')} within ${within}`,
        seen,
        sinceMs: this.#sinceMs,
        measures: {
          lines: recent.length,
          quietMs: nowMs - Math.max(...recent.map(({ atMs }) => atMs)),
        },
        blame: ({ ref }) => recent.filter(({ podUid }) => podUid === ref.pod.uid).length,
      };
    // A healthy program may be silent for hours, but so is one whose last line was the text.
    if ((search.otherMs ?? 0) <= (search.matches.at(-1)?.atMs ?? 0))
      return { state: 'unknown', summary: 'no logs are received from it' };
    return search.sinceMs > fromMs && search.matches.length === 0
      ? { state: 'unknown', summary: `its logs have been searched for less than ${within}` }
      : { state: 'fine', summary: `it does not keep logging ${text}`, seen };
  }
}

export const logTextDetector = defineSymptom({
  id: 'LogText',
  title: 'A workload logs a given text',
  needs: ['logs'],
  quantity: 'log.text',
  params,
  reference: 'a count in a sliding window',
  watch: (given) => new TextWatch(given),
});
