// SPDX-License-Identifier: Apache-2.0
/**
 * Delays the request for a rollback while something shows that the new pods may yet start. Approvers agree to nearly
 * everything, so asking early would undo releases that are merely slow. If too few pods serve, it asks at once.
 */

import { serves } from '../../../../../base/domain/actions/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../../base/domain/cluster/workload-kinds.ts';
import { at, countAt, listAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { allCrash } from '../../../../safety/failing-pods.ts';
import type { VerdictFacts } from '../../../diagnose/release/facts.ts';
import { planRollback, type RollbackPlan, undoOf } from '../../../diagnose/release/revisions.ts';
import {
  slowStart,
  slowStartBesideAllPreviousPods,
  startupAllowanceMs,
} from '../../../diagnose/release/slow-start.ts';
import { NO_GRACE } from '../../../diagnose/release/timing.ts';
import { verdictOn } from '../../../diagnose/release/verdict.ts';
import type { ActionFacts } from '../../../execute/action.ts';
import { migrationOf } from '../data/migration.ts';

type Facts = ActionFacts & VerdictFacts;

/** The longest wait for a more generous startup probe, since replicas may be missing meanwhile. */
const LONGER_START_MS = 180_000;

/** Most exits that only wait for a sidecar or another pod end within this time. */
const TRANSIENT_MS = 60_000;

const isPastDeadline = ({ from }: RollbackPlan, { workload, nowMs }: Facts): boolean =>
  nowMs >= from.createdAtMs + (workload.progressDeadlineMs ?? PROGRESS_DEADLINE_MS);

const newPods = ({ from }: RollbackPlan, { peers }: Facts) =>
  peers.filter(({ templateHash, deleting }) => templateHash === from.hash && !deleting);

/**
 * Says that the new pods, which exit at their start, may be waiting for a migration Job. This applies only while
 * previous pods serve and no new pod does. Waiting then costs nothing: any failing requests are in the previous pods,
 * which a rollback would keep.
 */
const awaitedMigration = (plan: RollbackPlan, facts: Facts): string | null => {
  const { release, peers, deploy } = facts;
  const pods = newPods(plan, facts);
  const exitsAtStart = release?.failsDuringStartup ?? release?.startupExits;
  if (!exitsAtStart || pods.some(serves) || !peers.some(serves)) return null;
  const exits = pods.flatMap(({ containers }) =>
    containers.flatMap((each) => each.lastTermination ?? []),
  );
  // A Job explains the exits only if it is still running, or ended after the last of them.
  const jobs = (deploy?.jobs ?? []).filter(({ endedMs = Infinity }) =>
    exits.every(({ finishedAtMs }) => finishedAtMs < endedMs),
  );
  // Without pods and skipped releases, `migrationOf` considers only these Jobs.
  const migrator = migrationOf({
    ...undoOf(plan, facts),
    peers: [],
    skipped: [],
    deploy: { jobs },
  });
  return migrator ? `its new pods serve no requests, and may be waiting for ${migrator}` : null;
};

/** Says that the exits may be part of a normal start, since one new pod has restarted too and now serves. */
const startedAfterExits = (plan: RollbackPlan, facts: Facts): string | null =>
  facts.release?.fault === 'crashes' &&
  facts.release.startupExits?.firstReadyMs !== undefined &&
  newPods(plan, facts).some(
    (pod) => serves(pod) && pod.containers.some(({ restartCount }) => restartCount > 0),
  )
    ? 'a new pod has become Ready after the same exits, and no requests are seen to fail'
    : null;

/**
 * Says that the release has a more generous startup probe, which suggests a slower start, and that its time is not up.
 */
const longerStart = (plan: RollbackPlan, facts: Facts): string | null => {
  const { from, to } = plan;
  const isStarting =
    facts.release?.kind === 'NotReady' &&
    facts.target.containers.every(({ startedAtMs }) => startedAtMs !== null) &&
    startupAllowanceMs(from.template) > startupAllowanceMs(to.template) &&
    facts.nowMs < from.createdAtMs + Math.min(startupAllowanceMs(from.template), LONGER_START_MS);
  return isStarting
    ? `revision ${from.number} gives its pods more time to start than before`
    : null;
};

/**
 * Says why approval is requested during `startupGrace`; `null` if it is not. That wait is harmless only while the
 * previous pods stay. But without a probe, a crashing pod is Ready whenever the kubelet happens to see it running, and
 * the rollout then stops a previous pod.
 */
export const riskOfWaiting = (facts: Facts): string | null => {
  const plan = planRollback(facts);
  if (typeof plan === 'string' || verdictOn(facts).check !== 'SlowStart') return null;
  const isGated =
    countAt(plan.raw, 0, 'spec', 'minReadySeconds') > 0 ||
    listAt(plan.from.template, 'spec', 'containers').some(
      (each) => at(each, 'readinessProbe') ?? at(each, 'startupProbe'),
    );
  const keepsCrashing =
    allCrash(newPods(plan, facts)) && facts.nowMs >= plan.from.createdAtMs + TRANSIENT_MS;
  return !isGated && keepsCrashing && slowStart({ ...facts, params: NO_GRACE }) === null
    ? `the pods of revision ${plan.from.number} keep exiting, and have no readiness probe, so they can replace the previous pods at any restart`
    : null;
};

/**
 * Says why a release that is blamed for its exits may still be sound; `null` if nothing suggests that. Missing replicas
 * end the wait for a slow start, but they are no proof against the release.
 */
export const doubtAboutExits = (facts: Facts): string | null => {
  const plan = planRollback(facts);
  if (typeof plan === 'string' || verdictOn(facts).verdict !== 'Cause') return null;
  const release = `revision ${plan.from.number}`;
  const migration = isPastDeadline(plan, facts) ? null : awaitedMigration(plan, facts);
  if (migration) return `${release} may be sound: ${migration}`;
  const slow = slowStartBesideAllPreviousPods(facts);
  return slow && `a rollback brings no missing replica back, and ${release} may be sound: ${slow}`;
};

/**
 * Says why the rollback is delayed, as a clause about the workload; `null` if it is not. `startupGrace` is no evidence,
 * and delays only an automatic rollback. A request that has not been made yet waits for the signs above, and at most
 * until the workload's progress deadline.
 */
export const mayYetStart = (plan: RollbackPlan, facts: Facts): string | null => {
  const { verdict, check, text } = verdictOn(facts);
  const asksEarly = facts.needsApproval === true || riskOfWaiting(facts) !== null;
  if (check === 'SlowStart' && !asksEarly)
    return `still serves, and is not rolled back yet: ${text}`;
  const wouldAsk = verdict === 'Pending' ? asksEarly : verdict !== 'Cause';
  if (!wouldAsk || facts.record.spec !== undefined || isPastDeadline(plan, facts)) return null;
  const why =
    slowStart({ ...facts, params: NO_GRACE }) ??
    awaitedMigration(plan, facts) ??
    startedAfterExits(plan, facts) ??
    longerStart(plan, facts);
  return why && `is not rolled back yet: ${why}`;
};
