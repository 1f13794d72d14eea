// SPDX-License-Identifier: Apache-2.0
/**
 * Checks whether a pull request may be opened now, and finds the steps and actions that it follows. A pull request
 * does not check the diagnosis again: it follows a rollback or a revert that has passed those guards, or that was
 * refused only because Git owns the objects.
 */
import type { HealingAction } from '../../../api/healing-action.ts';
import { type HealingPolicy, isActingMode } from '../../../api/healing-policy.ts';
import type { IncidentSource } from '../../../api/incident-source.ts';
import { rivalPolicies } from '../../../api/policy-target.ts';
import { restoresTemplate, UNDO_OF } from '../../../base/domain/actions/action-traits.ts';
import type { WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import type { Leadership } from '../../../base/domain/cluster/cluster.ts';
import { protectingMark } from '../../../base/domain/cluster/marks.ts';
import { collectionOf } from '../../../base/domain/cluster/workload-kinds.ts';
import { actionIdOf, phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { at, marksOf, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { editedPolicy, readControls } from '../../change/controls.ts';
import { type OperatorSettings, watchedFacts } from '../../change/watched-facts.ts';
import { readObject } from '../../gather/reads.ts';
import type { Objection } from '../../gitops/pull-request.ts';
import { type ChangeFacts, proposing } from '../../safety/change-facts.ts';
import { firstRefusal } from '../../safety/guard-table.ts';
import type { GuardId } from '../../safety/guards/index.ts';
import { workloadText } from '../../safety/object-names.ts';
import type { HealingPorts } from '../ports.ts';
import { pullRequestAction } from './pull-request-guards.ts';

/** Waiting does not end a refusal of these guards. */
const FINAL_GUARDS: readonly unknown[] = [
  'notRejected',
  'sameTarget',
  'ownership',
] satisfies GuardId[];

/** What the source controller uses. */
export type SourcePorts = Pick<
  HealingPorts,
  'clock' | 'cluster' | 'state' | 'events' | 'log' | 'git' | 'group'
> & { readonly leadership: Leadership };

/** A workload, and the policy that asks for a pull request for it. */
export interface PullRequestSubject {
  readonly policy: HealingPolicy;
  readonly workload: WorkloadFacts;
}

/** Returns the action that undoes a source in the cluster. Only steps with that action can ask for its pull request. */
export const actionFor = (source: IncidentSource | undefined) =>
  source?.deploy ? UNDO_OF.Objects : UNDO_OF.Template;

/** The steps with this action that ask for pull requests, and whose own mode lets them act. */
export const pullRequestSteps = ({ spec }: HealingPolicy, action: string) =>
  spec.actions.filter(
    (step) => at(step, action, 'pullRequest') === true && isActingMode(step.mode ?? 'Auto'),
  );

/** Returns whether a HealingAction is not a dry run, and nothing has stopped it. */
export const isLive = (action: HealingAction): boolean =>
  action.spec.mode !== 'DryRun' && !['Blocked', 'Rejected', 'Expired'].includes(phaseOf(action));

/** Returns whether a HealingAction is a real rollback that nothing has stopped. */
export const isLiveRollback = (action: HealingAction): boolean =>
  restoresTemplate(actionIdOf(action)) && isLive(action);

/** A creation timestamp has only whole seconds. */
const TIMESTAMP_PRECISION_MS = 1_000;

/** Lists the actions that undo a source. Ignores those that were created before its deploy. */
export const actionsAbout = (source: IncidentSource, actions: readonly HealingAction[]) => {
  // A source without a deploy gives NaN, with which the comparison is false, so no action is ignored.
  const deployedMs = Date.parse(source.deploy?.time ?? '');
  const predatesDeploy = ({ metadata }: HealingAction): boolean =>
    Date.parse(metadata.creationTimestamp) + TIMESTAMP_PRECISION_MS < deployedMs;
  return actions.filter((each) => actionIdOf(each) === actionFor(source) && !predatesDeploy(each));
};

/** Returns whether a real action that nothing has stopped undoes a release. */
export const isBeingUndone = (source: IncidentSource, actions: readonly HealingAction[]): boolean =>
  actionsAbout(source, actions).some(isLive);

/** Evaluates the guards on live reads; `null`: the pull request may be opened now. */
export const objectionToOpening = async (
  ports: SourcePorts,
  options: OperatorSettings,
  { policy, workload }: PullRequestSubject,
  {
    source,
    actions,
  }: { readonly source: IncidentSource; readonly actions: readonly HealingAction[] },
): Promise<Objection | null> => {
  const { kind, namespace, name } = workload.ref;
  const step = {
    name: pullRequestSteps(policy, actionFor(source))[0]?.name ?? '',
    action: actionFor(source),
  };
  const gather = (): ChangeFacts => {
    const policies = ports.state
      .policies()
      .filter(({ metadata }) => metadata.namespace === namespace);
    const rivals = rivalPolicies(policies, policy.metadata.uid, [workload]);
    return proposing(watchedFacts(ports, options, { policy, workload, rivals }), step, []);
  };
  const watched = gather();
  if (!watched.plan.live) return { message: `the effective mode is ${watched.plan.mode}` };
  const raw = await readObject(ports, { ...collectionOf(kind), namespace, name });
  if (raw.kind === 'unknown') return { message: raw.missing };
  const controls = await readControls(ports, watched);
  const annotations = [raw.value, at(raw.value, 'spec', 'template')].map(
    (each) => marksOf(each).annotations,
  );
  const rejected = actionsAbout(source, actions).find((each) => phaseOf(each) === 'Rejected');
  const refusal =
    firstRefusal(pullRequestAction, {
      // Gathered again, because the Lease may have been lost during the reads.
      ...gather(),
      ...controls,
      alsoChanged: [
        {
          text: workloadText(workload.ref),
          protectedBy: protectingMark(marksOf(raw.value)),
        },
      ],
      source,
      live: { uid: textAt(raw.value, 'metadata', 'uid'), annotations },
      // A rejection no longer counts once another action for the same source is going ahead.
      rejected: isBeingUndone(source, actions) ? undefined : rejected?.metadata.name,
    }) ?? editedPolicy(watched, controls);
  return (
    refusal && { message: refusal.message, isFinal: FINAL_GUARDS.includes(at(refusal, 'guard')) }
  );
};
