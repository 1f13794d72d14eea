// SPDX-License-Identifier: Apache-2.0
/** Reads the suspended objects and Git, and lets `decide.ts` choose the next state. The controller and an uninstall share this. */
import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident } from '../../../api/incident.ts';
import type { Suspension, SuspensionStatus } from '../../../api/suspension.ts';
import type { Fact } from '../../../base/domain/actions/fact.ts';
import { collectionOf } from '../../../base/domain/cluster/workload-kinds.ts';
import { restoredAtMs } from '../../../kubernetes/objects/healing-action.ts';
import { readObject } from '../../gather/reads.ts';
import { type BadTemplateAnswer, holdsBadTemplate } from '../../gitops/bad-template.ts';
import type { GitOpsPorts } from '../../gitops/baseline.ts';
import { asSuspended } from '../../gitops/read-release.ts';
import { holdOf, partsOf, placeOf } from '../../gitops/suspension.ts';
import { afterAnswer, lossOf, type SuspensionFacts, withoutPurpose } from './decide.ts';
import { resumeFailure } from './resume.ts';

/** Returns the object that was read: `null` if it does not exist, and `undefined` if the read failed. */
export const objectIn = (fact: Fact<unknown>): unknown =>
  fact.kind === 'known' ? fact.value : undefined;

interface Subject extends Pick<SuspensionFacts, 'record' | 'isTakenBack' | 'isJoined'> {
  readonly suspension: Suspension;
  readonly incident: Incident | undefined;
}

/**
 * Finds out whether Git still has the bad release.
 * @param isUndoneByParent a parent has switched the sync back on
 */
const askGit = async (
  ports: GitOpsPorts,
  action: HealingAction,
  incident: Incident | undefined,
  isUndoneByParent: boolean,
): Promise<BadTemplateAnswer> => {
  const { source: release, gitBaseline: baseline } = incident?.status ?? {};
  if (release === undefined)
    return { answer: 'Unknown', message: 'the Incident with the bad revision was deleted' };
  const workload = { ...action.spec.workload, namespace: action.metadata.namespace };
  // While the sync is off, the cluster has the good template since the restore, so an application that is in sync
  // shows that Git is fixed. Once a parent has switched it on, being in sync may mean that the bad release is back.
  const goodSinceMs = isUndoneByParent ? null : restoredAtMs(action);
  return holdsBadTemplate(ports, { ...asSuspended(release), baseline }, workload, goodSinceMs);
};

/** Returns the next state, and whether the sync may be resumed now. It writes nothing. */
export const evaluateSuspension = async (
  ports: GitOpsPorts,
  { incident, ...subject }: Subject,
): Promise<{ facts: SuspensionFacts; next: SuspensionStatus; mayResume: boolean }> => {
  const { record: action, suspension } = subject;
  const { kind, name } = action.spec.workload;
  const { namespace } = action.metadata;
  // The objects are read before Git, so that the resume conflicts if an Application fetches another revision meanwhile.
  const hold = holdOf(action, suspension);
  const objects = await Promise.all(
    partsOf(hold).map(({ object }) => readObject(ports, placeOf(object))),
  );
  const workload = await readObject(ports, { ...collectionOf(kind), namespace, name });
  const facts = {
    ...subject,
    baseline: incident?.status?.gitBaseline,
    objects: objects.map(objectIn),
    workload: objectIn(workload),
    nowMs: ports.clock.wallMs(),
  };
  const before = action.status?.suspension;
  // An object that could not be read must not be taken for one that is no longer suspended. So nothing is decided
  // from the objects: a resume under way reports the error, and otherwise Git's answer counts as unknown.
  const unread = objects.find((each) => each.kind === 'unknown');
  if (unread !== undefined) {
    const next =
      before?.state === 'Resuming'
        ? { ...before, error: resumeFailure(hold, unread.missing) }
        : afterAnswer(facts, { answer: 'Unknown', message: unread.missing });
    return { facts, next, mayResume: false };
  }
  // Git is asked only if the suspension still has a purpose.
  const next =
    withoutPurpose(facts) ??
    afterAnswer(facts, await askGit(ports, action, incident, lossOf(facts) !== null));
  return { facts, next, mayResume: next.state === 'Resuming' };
};
