// SPDX-License-Identifier: Apache-2.0
/** The commands with which a user makes the fix that was only simulated. Pure. */
import type { HealingAction } from '../../api/healing-action.ts';
import {
  isStopgap,
  restoresObjects,
  restoresTemplate,
  runsJob,
  traitsOf,
} from '../../base/domain/actions/action-traits.ts';
import type { ManualFix, ObjectDifference } from '../../base/domain/actions/revert.ts';
import { shellQuoted } from '../../base/domain/text/shell-quote.ts';
import { changeIn } from '../../control/healing/actions/resize/size.ts';
import { differencesOf } from '../../control/healing/actions/undo/revert/difference.ts';
import {
  isDeleted,
  isLastApplied,
  type ObjectEdit,
  patchOf,
} from '../../control/healing/actions/undo/revert/edits.ts';
import {
  editsOf,
  type RevertInput,
  restarts,
  workloadsOf,
} from '../../control/healing/actions/undo/revert/pods.ts';
import { stepOfOwner } from '../../control/healing/actions/undo/revert/way-back.ts';
import { helmRollback } from '../../control/healing/actions/undo/rollback/by-hand.ts';
import { planRollback, undoCommand } from '../../control/healing/diagnose/release/revisions.ts';
import type { ActionFacts } from '../../control/healing/execute/action.ts';
import { actionIdOf } from '../../kubernetes/objects/healing-action.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';

type Step = ManualFix[number];

const target = ({ kind, name, namespace }: ObjectEdit['object']): string =>
  `${kind.toLowerCase()}/${name} -n ${namespace}`;

/** A list is patched whole, so a patch would show the variables that did not change, and any password among them. */
const hasSettings = (patch: string): boolean =>
  /"(env|args|command|httpHeaders|rules)":/.test(patch);

const ofEdit = (edit: ObjectEdit, { fields = [] }: Partial<ObjectDifference> = {}): Step => {
  const { kind, name, namespace } = edit.object;
  if (isDeleted(edit))
    return {
      purpose: `create ${kind} ${name} again from its manifest`,
      command: `kubectl apply -n ${namespace} -f MANIFEST`,
    };
  const own = edit.fields.filter((each) => !isLastApplied(each));
  const patch = JSON.stringify(patchOf(own, 'healthy'));
  const isFile = own.some(({ healthy }) => typeof healthy === 'string' && healthy.includes('\n'));
  return fields.every((each) => 'after' in each) && !isFile && !hasSettings(patch)
    ? {
        purpose: `restore ${kind} ${name}`,
        command: `kubectl patch ${target(edit.object)} --type=merge -p ${shellQuoted(patch)}`,
      }
    : {
        purpose: `restore these fields of ${kind} ${name}; a patch could show a password`,
        command: `kubectl edit ${target(edit.object)}`,
      };
};

const ofRevert = (facts: RevertInput, values: readonly ObjectDifference[]): ManualFix => {
  const owner = facts.revert?.deploy?.origin && stepOfOwner(facts);
  if (owner) return [owner];
  return [
    ...editsOf(facts).map((edit, index) => ofEdit(edit, values[index])),
    ...workloadsOf(facts)
      .filter(restarts)
      .map(({ workload: { ref } }) => ({
        purpose: `restart ${ref.kind} ${ref.name}, so that it reads the restored values`,
        command: `kubectl rollout restart ${target(ref)}`,
      })),
  ];
};

const ofRollback = (facts: ActionFacts): ManualFix => {
  const [plan, { ref }] = [planRollback(facts), facts.workload];
  if (typeof plan === 'string') return [];
  const command = plan.isAbort
    ? `kubectl argo rollouts abort ${ref.name} -n ${ref.namespace}`
    : undoCommand(ref, plan.to);
  return [helmRollback(plan) ?? { purpose: `return to revision ${plan.to.number}`, command }];
};

const ofResize = ({ spec: { intents, target: pod } }: HealingAction): ManualFix => {
  const { to: memory, of } = changeIn(intents[0]);
  const resources = Object.fromEntries(of.map((amounts) => [amounts, { memory }]));
  const patch = JSON.stringify({ spec: { containers: [{ name: pod.container, resources }] } });
  const command = `kubectl patch ${target(pod)} --subresource=resize -p ${shellQuoted(patch)}`;
  return [{ purpose: 'raise the memory limit in place', command }];
};

const ofReplacement = (action: HealingAction): ManualFix => {
  const { target: pod, workload, together = [], rule, trial } = action.spec;
  const { namespace } = pod;
  if (rule && traitsOf(actionIdOf(action)).writes === 'Pods') {
    const command = `kubectl rollout restart ${target({ ...workload, namespace })}`;
    return [{ purpose: 'replace all pods', command }];
  }
  const names = [pod, ...together].map(({ name }) => name).join(' ');
  const purpose = `replace ${trial ? 'one pod and see whether that helps' : 'the pod'} (unlike Homeostat, this starts no replacement first, and ignores PodDisruptionBudgets)`;
  return [{ purpose, command: `kubectl delete pod ${names} -n ${namespace}` }];
};

const stepsOf = (action: HealingAction, facts: ActionFacts): ManualFix => {
  const [id, { raisedLimit, job }] = [actionIdOf(action), action.spec];
  if (restoresTemplate(id)) return ofRollback(facts);
  if (raisedLimit)
    return raisedLimit.command
      ? [{ purpose: 'raise the limit', command: raisedLimit.command }]
      : [];
  if (isStopgap(id)) return ofResize(action);
  if (!runsJob(id)) return traitsOf(id).effect === 'Replaced' ? ofReplacement(action) : [];
  const from = `--from=cronjob/${textAt(facts.params, 'cronJob')}`;
  const command = `kubectl create job ${job?.name} ${from} -n ${action.metadata.namespace}`;
  return [{ purpose: 'start the Job, which then lacks the variables about the Incident', command }];
};

/** The action has only its patch, which lacks the present values. */
const templateEdits = (facts: ActionFacts): readonly ObjectEdit[] => {
  const [plan, { ref }] = [planRollback(facts), facts.workload];
  if (typeof plan === 'string') return [];
  const { from, to } = plan;
  const fields = [{ path: ['spec', 'template'], changed: from.template, healthy: to.template }];
  const change = { kinds: ['Template'], manager: '', atMs: from.createdAtMs } as const;
  return [{ ...change, object: ref, uid: ref.uid, fields, owners: [] }];
};

export interface SimulatedFix {
  readonly steps: ManualFix;
  /** Of a revert or a rollback. The user has read these objects. */
  readonly values: readonly ObjectDifference[];
}

export const simulatedFix = async (
  action: HealingAction,
  facts: ActionFacts,
): Promise<SimulatedFix> => {
  const id = actionIdOf(action);
  const valuesOf = (edits: readonly ObjectEdit[]) => differencesOf(edits, async () => true);
  if (!restoresObjects(id)) {
    const values = restoresTemplate(id) ? await valuesOf(templateEdits(facts)) : [];
    return { steps: stepsOf(action, facts), values };
  }
  const values = await valuesOf(editsOf(facts));
  return { steps: ofRevert(facts as RevertInput, values), values };
};
