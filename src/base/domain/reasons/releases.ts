// SPDX-License-Identifier: Apache-2.0
/** Why a release has its verdict. The text begins with the verdicts that the reason goes with. */
export const RELEASE_REASONS = {
  Starting: 'Pending: no pod of the release has been Ready for 15 s yet.',
  Comparing: 'Pending: the release serves requests, and has not been observed for long enough.',
  NoWorse:
    'Good: errors and latency are no worse than before. The message says if only one of them could be compared.',
  Errors: 'Bad: more of its requests fail than before.',
  Slow: 'Bad: its requests are slower than before.',
  Crashes: 'Bad: its containers keep crashing.',
  NeverReady: 'Bad: none of its pods became Ready in time.',
  RolledBack: 'Bad: it was rolled back or aborted before the comparison ended.',
  NotEnoughTraffic:
    'Pending, Inconclusive: the release served too few requests, or its request telemetry stopped.',
  NoBaseline:
    'Pending, Inconclusive: there is no previous release, or too few of its requests were seen.',
  NotObserved: 'Inconclusive: the release was rolled out before Homeostat watched the workload.',
  OtherFault:
    'Inconclusive: requests fail or are slow, but that cannot be attributed to the release.',
  Unclear: 'Inconclusive: the release may be worse, but the evidence is too weak.',
  Superseded: 'Inconclusive: a newer release replaced it before the comparison ended.',
} as const;

/** One of {@link RELEASE_REASONS}. */
export type ReleaseReason = keyof typeof RELEASE_REASONS;
