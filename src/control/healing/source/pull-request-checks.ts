// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether an Incident gets a pull request. It has no guards of its own for the diagnosis: it follows a rollback
 * that has passed them, or that only Git's ownership has stopped.
 */
import type { HealingAction } from '../../../api/healing-action.ts';
import {
  actionOf,
  type HealingPolicy,
  type PolicyActionStep,
} from '../../../api/healing-policy.ts';
import type { Incident } from '../../../api/incident.ts';
import type { Leadership } from '../../../base/domain/cluster.ts';
import type { WorkloadFacts } from '../../../base/domain/healing.ts';
import { isMarked, NO_ROLLBACK } from '../../../base/domain/marks.ts';
import { collectionOf } from '../../../base/domain/workload-kinds.ts';
import { actionIdOf, phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { at, textsAt } from '../../../kubernetes/objects/raw-json.ts';
import { readControls } from '../../change/controls.ts';
import { type OperatorSettings, watchedFacts } from '../../change/watched-facts.ts';
import { readObject } from '../../gather/reads.ts';
import type { ChangeFacts } from '../../safety/change-facts.ts';
import { leader } from '../../safety/guards/leader.ts';
import { notPaused } from '../../safety/guards/not-paused.ts';
import { protectedTarget } from '../../safety/guards/protected.ts';
import type { HealingPorts } from '../ports.ts';

/** What the source controller uses. */
export type SourcePorts = Pick<
  HealingPorts,
  'clock' | 'cluster' | 'state' | 'events' | 'log' | 'git'
> & { readonly leadership: Leadership };

/** A workload, and the policy that asks for a pull request for it. */
export interface Subject {
  readonly policy: HealingPolicy;
  readonly workload: WorkloadFacts;
}

/** Returns whether a step of a policy asks for pull requests. */
export const asksForPullRequest = (step: PolicyActionStep): boolean => {
  const { type, params } = actionOf(step);
  return type === 'rollback' && at(params, 'pullRequest') === true;
};

/** Returns whether a HealingAction is a real rollback that nothing has stopped. */
export const isLiveRollback = (action: HealingAction): boolean =>
  actionIdOf(action) === 'rollback' &&
  action.spec.mode !== 'DryRun' &&
  !['Blocked', 'Rejected', 'Expired'].includes(phaseOf(action));

/** Returns whether the guards have agreed that the release should be undone. */
export const isRevertDue = ({ status }: Incident, actions: readonly HealingAction[]): boolean =>
  status?.reason === 'OwnedByGit' || actions.some(isLiveRollback);

/** Says why a policy may not open a pull request now, by live reads; `null` if it may. */
export const objectionToOpening = async (
  ports: SourcePorts,
  options: OperatorSettings,
  subject: Subject,
): Promise<string | null> => {
  const gather = (): ChangeFacts => {
    const facts = watchedFacts(ports, options, { ...subject, rivals: [] });
    const name = subject.policy.spec.actions.find(asksForPullRequest)?.name ?? '';
    return { ...facts, plan: { ...facts.plan, step: { name, action: 'rollback' } } };
  };
  const watched = gather();
  if (!watched.plan.live) return `the effective mode is ${watched.plan.mode}`;
  const { kind, namespace, name } = subject.workload.ref;
  const raw = await readObject(ports, { ...collectionOf(kind), namespace, name });
  if (raw.kind === 'unknown') return raw.missing;
  const marks = [raw.value, at(raw.value, 'spec', 'template')].map((each) =>
    textsAt(each, 'metadata', 'annotations'),
  );
  if (marks.some((each) => isMarked(each, NO_ROLLBACK)))
    return `${kind} ${namespace}/${name} has the annotation \`${NO_ROLLBACK}\``;
  const controls = await readControls(ports, watched);
  // Again, for the state of the Lease after the reads.
  const facts = { ...gather(), ...controls };
  for (const guard of [leader, notPaused, protectedTarget]) {
    const verdict = guard.check(facts);
    if (verdict.kind !== 'Pass')
      return verdict.kind === 'Refuse' ? verdict.message : verdict.missing;
  }
  return null;
};
