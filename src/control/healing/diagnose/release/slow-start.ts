// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether the exits of new pods may be only a slow start, so that the verdict on their release waits. New pods
 * often exit until a migration has run. While the previous pods serve, waiting costs nothing, whereas a rollback leaves
 * the previous code on the new schema.
 */

import { isNotReadyYet, type PodFacts, serves } from '../../../../base/domain/actions/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { ReleaseEvidence } from '../../../../base/domain/diagnosis/fault.ts';
import { buildOf, JOB_LEAD_MS, type SeenJob } from '../../../../base/domain/diagnosis/migration.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { releaseTraits } from '../../../../kubernetes/objects/job-facts.ts';
import { unavailable } from '../../../../kubernetes/objects/max-unavailable.ts';
import { startupMsOf } from '../../../../kubernetes/objects/pod-trouble.ts';
import { listAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { VerdictFacts } from './facts.ts';
import { planRollback, type RollbackPlan } from './revisions.ts';
import { STARTUP_GRACE } from './timing.ts';

/** The kubelet's longest back-off, with time to start the container. */
const BACKOFF_MS = 330_000;
/** The grace period lasts until the pod's next attempt, if that comes this soon. */
const OVERTIME_MS = 180_000;
/** The least time that a container gets to become Ready. */
const START_MS = 120_000;

/**
 * Returns whether enough pods serve to make waiting harmless. A previous pod that a scale-up or a drain has just created
 * counts as serving, because the release is not the reason that it is not Ready yet.
 */
const hasCapacity = (
  { raw, from, to }: RollbackPlan,
  { peers, workload, nowMs }: VerdictFacts,
): boolean => {
  const isStartingPreviousPod = (pod: PodFacts): boolean => {
    if (pod.templateHash === from.hash || pod.deleting || !isNotReadyYet(pod)) return false;
    const hasNeverExited = pod.containers.every(({ lastTermination }) => lastTermination === null);
    return hasNeverExited && nowMs - pod.createdAtMs < START_MS;
  };
  const serving = peers.filter(serves).length;
  const starting = peers.filter(isStartingPreviousPod).length;

  // A ReplicaSet takes a moment to replace an evicted pod. That replacement counts as starting, before it exists.
  const previous = peers.filter(({ templateHash }) => templateHash === to.hash);
  const terminating = previous.filter(({ deleting }) => deleting).length;
  const notCreatedYet = Math.max(0, to.replicas - (previous.length - terminating));
  const aboutToBeReplaced = Math.min(terminating, notCreatedYet);

  // Starting pods count only up to the number that serve already. So if none serves, waiting is never harmless.
  const soonServing = Math.min(serving, starting + aboutToBeReplaced);
  const missing = workload.desiredReplicas - serving - soonServing;
  // The update strategy must allow that many to be missing, and they must be fewer than half.
  return missing <= unavailable(workload, raw) && 2 * missing < workload.desiredReplicas;
};

interface StartupExits {
  readonly plan: RollbackPlan;
  readonly exits: NonNullable<ReleaseEvidence['startupExits']>;
}

/**
 * Returns the exits of the new pods with the plan of their rollback, if all exits came before the pods were Ready and no
 * request is seen to suffer. Otherwise it returns `null`.
 */
const startupExitsOf = (facts: VerdictFacts): StartupExits | null => {
  const plan = planRollback(facts);
  const exits = facts.release?.startupExits;
  if (typeof plan === 'string' || exits === undefined) return null;
  return facts.release?.template === plan.from.hash ? { plan, exits } : null;
};

/** Returns those exits only if enough other pods serve, so that waiting is harmless. */
const harmlessExits = (facts: VerdictFacts): StartupExits | null => {
  const startup = startupExitsOf(facts);
  return startup && hasCapacity(startup.plan, facts) ? startup : null;
};

/**
 * Returns the exits of new pods that have not been Ready, unless the comparison rests on the new pods' own requests. A pod
 * that is not Ready gets none, so other failures say nothing about its exits: a caller may just have a wrong address.
 */
export const exitsAtStart = (release: ReleaseEvidence): ReleaseEvidence['startupExits'] => {
  const restsOnRequests = release.fault === 'errors' || release.fault === 'latency';
  return release.startupExits ?? (restsOnRequests ? undefined : release.failsDuringStartup);
};

/** Returns the facts as if no requests failed but those of the new pods. */
const withoutOthersFailures = (facts: VerdictFacts): VerdictFacts => {
  const { release } = facts;
  const startupExits = release && exitsAtStart(release);
  return startupExits ? { ...facts, release: { ...release, startupExits } } : facts;
};

/** The longest time that the probes of a pod template give a container to start. */
export const startupAllowanceMs = (template: unknown): number =>
  Math.max(0, ...listAt(template, 'spec', 'containers').map(startupMsOf));

const overlap = (a: readonly string[], b: readonly string[]): boolean =>
  a.some((each) => b.includes(each));

/** Returns the Jobs of the same release. They matter only while waiting for them is harmless. */
const jobsOfRelease = (facts: VerdictFacts): readonly SeenJob[] => {
  const plan = harmlessExits(withoutOthersFailures(facts))?.plan;
  if (plan === undefined) return [];
  const traits = releaseTraits(plan.raw, plan.from.template);
  const previousImages = releaseTraits(plan.raw, plan.to.template).images;
  const newImages = traits.images.filter((each) => !previousImages.includes(each));
  const names = [facts.workload.ref.name, ...traits.releases, ...traits.applications];
  return (facts.deploy?.jobs ?? []).filter((job) => {
    // A Job that runs an image which is new in this release belongs to it, however early it was created.
    if (overlap(job.images, newImages)) return true;
    if (job.createdMs < plan.from.createdAtMs - JOB_LEAD_MS) return false;
    // If both name the release of their deploy tool, such as Helm, that alone decides.
    if (job.releases.length > 0 && traits.releases.length > 0)
      return overlap(job.releases, traits.releases);
    // Plain kubectl records no release name, and Helm adds none to a hook. So any weaker link to the workload counts.
    return (
      // The dashes make it match whole words: `shop-migrate` has the name `shop`, but `workshop` does not.
      names.some((name) => `-${job.name}-`.includes(`-${name}-`)) ||
      overlap(job.applications ?? [], traits.applications) ||
      overlap(job.configuration ?? [], traits.configuration) ||
      overlap(job.images.map(buildOf), traits.images.map(buildOf))
    );
  });
};

/**
 * Returns until when the containers that have started since the last exit may take to become Ready: their startup time,
 * but at least until `deadlineMs`. Returns 0 if none has started.
 */
const currentAttemptEndMs = (
  { from }: RollbackPlan,
  { peers }: VerdictFacts,
  lastExitMs: UnixMs,
  deadlineMs: UnixMs,
): UnixMs => {
  const allowedMs = Math.max(START_MS, startupAllowanceMs(from.template));
  return peers
    .filter(({ templateHash, deleting }) => templateHash === from.hash && !deleting)
    .flatMap(({ containers }) => containers.flatMap(({ startedAtMs }) => startedAtMs ?? []))
    .filter((startedMs) => startedMs >= lastExitMs)
    .reduce((most, startedMs) => Math.max(most, deadlineMs, startedMs + allowedMs), 0);
};

/**
 * Returns why the exits of the new pods may still be a slow start, as a clause; `null` if they are not. There are four
 * reasons: a Job of the release runs, a new pod has become Ready, a Job has just ended, or `startupGrace` is not over.
 */
const whyMayStart = ({ plan, exits }: StartupExits, facts: VerdictFacts): string | null => {
  const { workload, params, nowMs } = facts;
  const jobs = jobsOfRelease(facts);
  const deadlineMs = plan.from.createdAtMs + (workload.progressDeadlineMs ?? PROGRESS_DEADLINE_MS);
  const runningJob = jobs.find(({ endedMs = Infinity }) => endedMs > nowMs);
  if (runningJob !== undefined && nowMs < deadlineMs)
    return `its new pods may be waiting for Job ${runningJob.name}, which has until ${timeText(deadlineMs)} (\`progressDeadlineSeconds\`)`;

  // A pod in back-off shows only at its next attempt whether it can start now. So after an event that may have removed
  // the obstacle, the pods get one more attempt.
  const attemptEndMs = currentAttemptEndMs(plan, facts, exits.lastEndMs, deadlineMs);
  const awaitsAttemptAfter = (eventMs: UnixMs): boolean => {
    // A start after the event that has failed too was that one attempt.
    const followsLastFailedStart = exits.lastStartMs <= eventMs && eventMs <= nowMs;
    return followsLastFailedStart && nowMs < Math.max(eventMs + BACKOFF_MS, attemptEndMs);
  };
  if (exits.firstReadyMs !== undefined && awaitsAttemptAfter(exits.firstReadyMs))
    return 'a new pod has become Ready after all';
  // A Job that has failed or is suspended removes no obstacle. One that ended long after the deadline is not waited
  // for.
  const endedJob = jobs.find(
    ({ endedMs = Infinity, isStopped }) =>
      !isStopped && endedMs <= deadlineMs + START_MS && awaitsAttemptAfter(endedMs),
  );
  if (endedJob !== undefined)
    return `Job ${endedJob.name} has ended, and its new pods get one more attempt`;

  const graceEndMs = plan.from.createdAtMs + durationMs(params.startupGrace ?? STARTUP_GRACE);
  const exitedOnlyInGrace = exits.lastEndMs < graceEndMs;
  const mayStillStart = nowMs < Math.max(graceEndMs + OVERTIME_MS, attemptEndMs);
  if (!exitedOnlyInGrace || !mayStillStart) return null;
  return `its new pods have until ${timeText(graceEndMs)} to start without a crash (\`rollback.startupGrace\`)`;
};

/** Returns why the exits may still be a slow start, if waiting for it is harmless. */
export const slowStart = (facts: VerdictFacts): string | null => {
  const harmless = harmlessExits(facts);
  return harmless && whyMayStart(harmless, facts);
};

/**
 * Returns why the exits may still be a slow start, if the rollout has stopped no previous pod. Replicas that do not
 * serve then have a fault of their own, and a rollback would not bring them back.
 */
export const slowStartBesideAllPreviousPods = (facts: VerdictFacts): string | null => {
  const startup = startupExitsOf(withoutOthersFailures(facts));
  if (startup === null) return null;
  const previous = facts.peers.filter(
    ({ templateHash, deleting }) => templateHash === startup.plan.to.hash && !deleting,
  );
  return previous.length < facts.workload.desiredReplicas ? null : whyMayStart(startup, facts);
};

/** Returns why the exits may still be a slow start, although requests fail meanwhile. */
export const slowStartBesideFailures = (facts: VerdictFacts): string | null =>
  facts.release?.failsDuringStartup ? slowStart(withoutOthersFailures(facts)) : null;

/**
 * Returns a Job that succeeded after the new pods last tried to start. They may never try again, as on a lost node, so
 * their exits do not prove the release bad.
 */
export const jobAfterLastAttempt = (facts: VerdictFacts): SeenJob | undefined => {
  const lastStartMs = harmlessExits(withoutOthersFailures(facts))?.exits.lastStartMs ?? Infinity;
  return jobsOfRelease(facts).find(
    ({ endedMs = Infinity, isStopped }) =>
      !isStopped && lastStartMs <= endedMs && endedMs <= facts.nowMs,
  );
};
