// SPDX-License-Identifier: Apache-2.0
/**
 * Turns the state of a comparison into a verdict. The detector merely stays quiet without evidence, but Good needs
 * positive evidence: enough requests on both sides, over a long enough time, and still arriving.
 */

import type { ReleaseResult } from '../../base/domain/diagnosis/release.ts';
import { WARM_UP } from '../../base/domain/evidence/warm-up.ts';
import type { ReleaseReason } from '../../base/domain/reasons/releases.ts';
import type { Tally } from '../histograms/tally.ts';
import type { Finding } from '../triggers/symptom.ts';
import type { TemplateComparison } from './regression/template-comparison.ts';

/** This many requests without a failure rule out an error rate of 5% with 95% confidence. */
const MIN_REQUESTS = 60;
/** A release is observed at least this long, unless `within` is shorter. */
const OBSERVED_MS = 120_000;
/** By then the detector has seen the requests of warm pods, also in metrics that come once a minute. */
const WARM_MS = WARM_UP.ms + 120_000;
/** A release with this many failures is never Good, however the previous one did. */
const FAILING = { share: 0.25, errors: 5 } as const;

const FAULTS: Readonly<Record<string, ReleaseReason>> = {
  errors: 'Errors',
  slow: 'Slow',
  crashes: 'Crashes',
  'never-ready': 'NeverReady',
};

export interface ComparisonState {
  readonly finding: Finding;
  /** `undefined`: no previous release was seen. */
  readonly trial:
    | Pick<
        TemplateComparison,
        'before' | 'comparesRequests' | 'comparesDurations' | 'hasOtherFault' | 'isWithinLimits'
      >
    | undefined;
  /** The recent requests of the release. */
  readonly after: Tally;
  /** False: its request telemetry has stopped, or never began. */
  readonly isServing: boolean;
  /** Time since one of its pods was first seen to work; `null`: none was. */
  readonly ranMs: number | null;
  readonly withinMs: number;
}

type Verdict = Pick<ReleaseResult, 'verdict' | 'reason' | 'message'>;
type Blocker = Omit<Verdict, 'verdict'>;

const isFailing = ({ errorShare, samples }: Tally): boolean =>
  errorShare > FAILING.share && errorShare * samples >= FAILING.errors;

/** Describes what was and was not compared; `null` if nothing was. */
const noWorseText = ({ trial, after }: ComparisonState): string | null => {
  const by = trial?.comparesDurations ?? null;
  const latency = by === 'means' ? 'mean latency' : 'latency';
  if (!(trial?.before.tellsErrors === true && after.tellsErrors))
    return (
      by &&
      `${latency} is no worse than before; errors were not compared, because its metrics have no status`
    );
  if (by !== null) return `errors and ${latency} are no worse than before`;
  const why =
    after.meanMs === null || trial.before.meanMs === null
      ? 'no durations are reported'
      : 'too many requests failed before';
  return `errors are no worse than before; latency was not compared, because ${why}`;
};

const blockerOf = (state: ComparisonState): Blocker | null => {
  const { finding, trial, after, isServing } = state;
  if (finding.state === 'suspect') return { reason: 'Unclear', message: finding.summary };
  if (trial?.hasOtherFault === true || isFailing(after)) {
    const message = 'requests fail or are slow, but that cannot be attributed to this release';
    return { reason: 'OtherFault', message };
  }
  if (trial?.comparesRequests !== true) {
    const message =
      trial === undefined
        ? 'no previous release was seen to compare it with'
        : 'too few requests of the previous release were seen: the workload needs traffic, and must send server spans or request metrics';
    return { reason: 'NoBaseline', message };
  }
  if (after.samples < MIN_REQUESTS) {
    const message = `${Math.round(after.samples)} of its requests were seen, and ${MIN_REQUESTS} are needed`;
    return { reason: 'NotEnoughTraffic', message };
  }
  if (!isServing)
    return { reason: 'NotEnoughTraffic', message: 'its request telemetry has stopped' };
  if (noWorseText(state) === null) {
    const message = 'its request metrics have neither a status nor durations to compare';
    return { reason: 'NoBaseline', message };
  }
  if (finding.state !== 'fine') return { reason: 'Unclear', message: finding.summary };
  const isWarm = (state.ranMs ?? 0) >= Math.max(WARM_MS, state.withinMs);
  return isWarm || trial.isWithinLimits(after)
    ? null
    : { reason: 'Unclear', message: 'it does worse than before, but may still be warming up' };
};

/** The time after which a blocker makes the verdict Inconclusive. */
const timeoutMs = ({ reason }: Blocker, { finding, withinMs }: ComparisonState): number => {
  if (reason === 'NoBaseline') return Math.min(OBSERVED_MS, withinMs);
  // The detector is about to decide.
  return finding.state === 'suspect' ? 2 * withinMs : withinMs;
};

export const verdictOf = (state: ComparisonState): Verdict => {
  const { finding, ranMs, withinMs } = state;
  if (finding.state === 'firing') {
    const reason = FAULTS[finding.classification ?? ''] ?? 'Errors';
    return { verdict: 'Bad', reason, message: finding.summary };
  }
  if (ranMs === null)
    return { verdict: 'Pending', reason: 'Starting', message: 'waiting for a Ready pod' };
  const blocker = blockerOf(state);
  if (blocker !== null && ranMs >= timeoutMs(blocker, state))
    return { verdict: 'Inconclusive', ...blocker };
  if (blocker !== null) {
    const isUncertain = blocker.reason === 'Unclear' || blocker.reason === 'OtherFault';
    return { verdict: 'Pending', ...blocker, ...(isUncertain && { reason: 'Comparing' }) };
  }
  const message = noWorseText(state);
  return message !== null && ranMs >= Math.min(OBSERVED_MS, withinMs)
    ? { verdict: 'Good', reason: 'NoWorse', message }
    : { verdict: 'Pending', reason: 'Comparing', message: 'no worse than before so far' };
};
