// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { durationMs } from '../../../base/domain/text/duration.ts';
import {
  type DemandSettings,
  EMPTY_DEMAND,
  withYesterday,
} from '../../../theory/control/demand.ts';
import { forecastHints, NEW_QUEUE } from '../../../theory/control/surge.ts';
import {
  EMPTY_MODEL,
  learnStep,
  type WorkloadModel,
} from '../../../theory/control/workload-model.ts';
import type { ScalingFacts } from './facts.ts';
import { demandSettingsFor } from './rules.ts';
import { dependencyProblem, isFailing } from './slo.ts';

const DEFAULT_STARTUP_MS = 60_000;
/** A pod that became Ready later than this is assumed to have recovered, not started. */
const MAX_STARTUP_MS = 900_000;
/** Spans show a surge before a metric does. So when a metric takes over with this many times their rate, they were sampled. */
const SAMPLED_FACTOR = 1.5;

/** The learned model of a workload: the history of its demand, and the service time of a request. */
export interface LearnedModel extends WorkloadModel {
  /** Rate of the last step, if it was counted from spans. */
  readonly tracedPerSecond?: number;
}

/**
 * Returns the forecast settings. The horizon follows `startup` in the policy, or else the pods' median startup time.
 */
export const settingsOf = ({
  step: { params },
  pods,
}: Pick<ScalingFacts, 'step' | 'pods'>): DemandSettings => {
  if (params.startup !== undefined) return demandSettingsFor(durationMs(params.startup) / 1_000);
  const starts = pods
    .flatMap(({ readySinceMs, createdAtMs }) =>
      readySinceMs === null ? [] : readySinceMs - createdAtMs,
    )
    .filter((ms) => ms >= 0 && ms <= MAX_STARTUP_MS)
    .toSorted((a, b) => a - b);
  return demandSettingsFor((starts[starts.length >> 1] ?? DEFAULT_STARTUP_MS) / 1_000);
};

/** Too low a rate would be the start of a steep trend, and hides the wait in a request's duration. */
const withoutSampledRates = ({ demand, service }: LearnedModel): LearnedModel => ({
  demand: { ...demand, rates: [], said: [] },
  service: { ...service, weight: service.weight / 100 },
  meanSeconds: null,
});

/** Adds the newest sample to the model, if it is new. */
export const learn = (before: LearnedModel, facts: ScalingFacts): LearnedModel => {
  if (facts.demand.kind === 'unknown') return before;
  const { atMs, perSecond, meanSeconds, errorShare, source, doubt, lastDay } = facts.demand.value;
  const at = atMs / 1_000;
  if (at <= before.demand.at) return before;
  const wasSampled =
    source === 'metrics' && perSecond > SAMPLED_FACTOR * (before.tracedPerSecond ?? perSecond);
  const known = wasSampled ? withoutSampledRates(before) : before;
  const serving = facts.pods.filter(
    ({ ready, readySinceMs }) => ready && (readySinceMs ?? 0) < atMs,
  );
  const step = {
    at,
    perSecond,
    meanSeconds,
    errorShare,
    servers: serving.length * facts.step.params.slo.concurrency,
    isOwnWork: dependencyProblem(facts) === null,
    isSound: !isFailing(facts) && doubt === null,
    ...forecastHints(facts.queue ?? NEW_QUEUE),
  };
  const past = lastDay?.map(([ms, value]) => [ms / 1_000, value] as const);
  const demand = past ? withYesterday(known.demand, past) : known.demand;
  return {
    ...learnStep({ ...known, demand }, step, settingsOf(facts)),
    ...(source === 'spans' && { tracedPerSecond: perSecond }),
  };
};

const amount = z.number().min(0);
const forecasterTrust = z.object({ came: amount, announced: z.number().positive() });
const storedSchema = z.object({
  service: z.object({ seconds: amount, weight: amount }),
  trust: z.object({ trend: forecasterTrust, yesterday: forecasterTrust }),
  margin: amount.max(2),
  day: z.array(amount.nullable()).length(EMPTY_DEMAND.day.length),
});

/** Serializes the part of the model that stays valid across a gap in the samples. */
export const learnedText = ({ service, demand: { trust, margin, day } }: LearnedModel): string =>
  JSON.stringify({ service, trust, margin, day });

/** Parses a serialized model. If the text is invalid, learning starts again. */
export const learnedFrom = (text = ''): LearnedModel => {
  try {
    const { service, ...demand } = storedSchema.parse(JSON.parse(text));
    return { service, demand: { ...EMPTY_DEMAND, ...demand }, meanSeconds: null };
  } catch {
    return EMPTY_MODEL;
  }
};
