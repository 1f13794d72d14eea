// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the release that an Incident is about, if Flux or Argo CD deployed it. The workload's revisions give the good
 * and the bad pod template. The history of the application that deployed them gives the commits.
 */
import type { IncidentChange } from '../../../api/incident-changes.ts';
import type { IncidentSource } from '../../../api/incident-source.ts';
import type { WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { argoNameOf } from '../../../kubernetes/objects/origin.ts';
import { GIT_MANAGERS, gitToolOf } from '../../../kubernetes/objects/replica-owner.ts';
import { type Place, type ReadPorts, readList, readObject } from '../../gather/reads.ts';
import { readApplication } from '../../gitops/application.ts';
import { type EarlierRelease, originAfter } from '../../gitops/next-release.ts';
import { type Origin, readOrigin } from '../../gitops/read-release.ts';
import { revertCommand } from '../../gitops/source-text.ts';
import { planRollback, type RollbackPlan, reads } from '../diagnose/release/revisions.ts';
import { templateChanges } from './template-changes.ts';

/**
 * A release may appear to come this long after the failure that it caused: the onset of a failure is rounded down,
 * and comes from a different clock than the API server's.
 */
const ONSET_SLACK_MS = 60_000;
/** Where no history says more, changes within this time belong to one deploy. */
const ONE_DEPLOY_MS = 30_000;

/** What is known about the failure. */
export interface ReleaseQuery {
  readonly workload: WorkloadFacts;
  readonly sinceMs: UnixMs;
  /** Whether Homeostat has rolled the workload back for this Incident. */
  readonly isRolledBack: boolean;
  readonly argocdNamespace: string;
  /** The previous bad release of this workload, if it was suspended and then fixed in Git. */
  readonly earlier?: EarlierRelease | undefined;
  /** Corrects what the application's history says. */
  readonly corrected?: (origin: Origin) => Origin;
  /** The suspect change, if it is not that of the pod template. */
  readonly suspect?: IncidentChange | undefined;
}

/**
 * Returns the earlier bad release if this one follows it directly. That is so if the good template (`to`) is older than
 * both the bad one (`from`) and the earlier rollback, so that no good template was deployed in between. An earlier
 * release without a template, such as a changed ConfigMap, does not count.
 */
const precededBy = ({ earlier }: ReleaseQuery, { from, to }: Pick<RollbackPlan, 'from' | 'to'>) => {
  if (!earlier?.release.templateHash) return undefined;
  return to.createdAtMs < Math.min(from.createdAtMs, earlier.rolledBackAtMs) ? earlier : undefined;
};

/** Returns the good and the bad revision, in this order; nothing if it is not known which is which. */
const goodAndBad = ({ from, to, revisions }: RollbackPlan, query: ReleaseQuery) => {
  // `from` is the current revision, and `to` the one that a rollback would restore. Usually the current one is bad.
  // That is in doubt if the workload has returned to it, unless Git has only deployed an earlier bad release again.
  const hasReturnedToOldTemplate = from.isReused && precededBy(query, { from, to }) === undefined;
  if (!hasReturnedToOldTemplate) return [to, from];
  // After Homeostat's rollback, the current template is the good one and the one before it is bad, which is the order
  // of `revisions` (newest first). After a return by anyone else, either may be bad.
  return query.isRolledBack ? revisions : [];
};

/**
 * Returns the good and the bad revision, and when the first revision after the good one was deployed. The result is
 * `null` if they are not known, or if the bad one came only after the failure began.
 */
const templatesOf = (plan: RollbackPlan, query: ReleaseQuery) => {
  const [good, bad] = goodAndBad(plan, query);
  if (good === undefined || bad === undefined) return null;
  const precedesFailure = bad.createdAtMs <= query.sinceMs + ONSET_SLACK_MS;
  if (!precedesFailure) return null;
  const intermediate = plan.revisions.filter(
    ({ number }) => number > good.number && number < bad.number,
  );
  return {
    good,
    bad,
    firstMs: Math.min(...[bad, ...intermediate].map((each) => each.createdAtMs)),
  };
};

/** The origin of a workload whose application cannot be read. */
const unreadOrigin = (workload: unknown, missing: string): Origin => {
  const trackedBy = argoNameOf(workload);
  return trackedBy === undefined
    ? { missing }
    : {
        trackedBy,
        missing: `${missing}; if Argo CD runs outside this cluster, see the chart values \`gitops.argocd.destinations\` and \`gitops.argocd.existingSecret\``,
      };
};

/**
 * Returns whether a release also made another change, as when a ConfigMap comes with its checksum. A change that no
 * GitOps tool has written is ruled out. Otherwise both must come from the same commit or, if a commit is unknown, be
 * close in time.
 */
const hasMade = async (
  release: Origin & { readonly atMs: UnixMs },
  { manager, time = '' }: IncidentChange,
  originAt: (atMs: UnixMs) => Promise<Origin>,
): Promise<boolean> => {
  if (manager !== undefined && !GIT_MANAGERS.has(manager)) return false;
  const atMs = Date.parse(time);
  const [releaseCommit, changeCommit] = [release, await originAt(atMs)].map(
    (each) => (each.hydrated ?? each).badRevision,
  );
  if (releaseCommit && changeCommit) return releaseCommit === changeCommit;
  return Math.abs(atMs - release.atMs) <= ONE_DEPLOY_MS;
};

/**
 * Returns the release as a source. Otherwise the result is `none` if Git did not deploy a release before the failure,
 * `unrelated` if the last one did not make the suspect change, and `unknown` if a read failed.
 */
export const findRelease = async (
  ports: ReadPorts,
  query: ReleaseQuery,
): Promise<IncidentSource | 'none' | 'unrelated' | 'unknown'> => {
  const { workload, argocdNamespace, suspect, corrected = (origin) => origin } = query;
  const places = reads(workload) as Record<'workload' | 'revisions', Place> & { holder?: Place };
  // Read the workload, and the application that deploys it. `holder` is the Deployment from which an Argo Rollout takes
  // its template, if it has a `workloadRef`.
  const raw = await readObject(ports, places.holder ?? places.workload);
  if (raw.kind === 'unknown') return 'unknown';
  const read = await readApplication(ports, raw.value, argocdNamespace);
  if (read.kind === 'unknown') return 'unknown';
  // A string says why there is no application to read. The search still goes on if a GitOps tool is known to set the
  // template, and then gives a source without commits.
  const application = read.value;
  if (typeof application === 'string' && gitToolOf(raw.value, 'template') === null) return 'none';
  // Find the good and the bad pod template.
  const revisions = await readList(ports, places.revisions);
  if (revisions.kind === 'unknown') return 'unknown';
  // For an Argo Rollout, the plan would be an abort. Git needs the previous template instead, so every workload is
  // passed as a Deployment.
  const plan = planRollback({
    read: { workload: raw.value, revisions: revisions.value },
    workload: { ref: { ...workload.ref, kind: 'Deployment' } },
  });
  const templates = typeof plan === 'string' ? null : templatesOf(plan, query);
  if (templates === null) return 'none';
  const { good, bad, firstMs } = templates;
  // Match the times of those templates with the commits in the application's history.
  const originAt = async (fromMs: UnixMs, lastMs = fromMs): Promise<Origin> =>
    typeof application === 'string'
      ? unreadOrigin(raw.value, application)
      : readOrigin(
          ports,
          application,
          { previousMs: good.createdAtMs, firstMs: fromMs, lastMs },
          argocdNamespace,
        );
  const origin = corrected(await originAt(firstMs, bad.createdAtMs));
  if (suspect && !(await hasMade({ ...origin, atMs: bad.createdAtMs }, suspect, originAt)))
    return 'unrelated';
  // After an earlier bad release, the application's history may name the wrong commits, which `originAfter` corrects.
  const earlier = precededBy(query, { from: bad, to: good });
  const repetition = {
    workload: workload.ref,
    isReused: bad.createdAtMs < (earlier?.rolledBackAtMs ?? 0),
  };
  const release = {
    ...(earlier === undefined ? origin : await originAfter(ports, origin, earlier, repetition)),
    templateHash: bad.hash,
    ...templateChanges(good, bad),
  };
  const revert = revertCommand(release);
  return { ...release, ...(revert !== undefined && { revert }) };
};
