// SPDX-License-Identifier: Apache-2.0
/**
 * Describes a revert for the checks and risks of `actions/undo`, and adds the checks on whether it can restore all
 * that it has to. The "owner" is the tool that made the deploy, such as Helm.
 */

import type { ManualStep } from '../../../../../api/replication.ts';
import { MAX_REVERTED } from '../../../../../base/domain/actions/revert.ts';
import { isUndoneByAbort } from '../../../../../base/domain/cluster/workload-kinds.ts';
import { isDuring, isSameDeployer } from '../../../../../base/domain/diagnosis/deploy.ts';
import { FIELDS_BEHIND, sharedWaitOf } from '../../../../../base/domain/diagnosis/pod-wait.ts';
import { at } from '../../../../../kubernetes/objects/raw-json.ts';
import { dependentsText, forwardStep } from '../../../diagnose/changes/dependents.ts';
import { undoStep, undoWhole, withRestart } from '../../../diagnose/changes/owner-command.ts';
import type { Precondition } from '../../../execute/action.ts';
import { changedInKey, type Setting } from '../settings/settings.ts';
import type { Part, Writer } from '../writer.ts';
import { isTemplateField } from './edits.ts';
import { suspendable } from './git.ts';
import type { RevertParams } from './params.ts';
import {
  editsOf,
  evictsStuckPods,
  liveOf,
  neededByPrevious,
  type RevertInput,
  replacesPods,
  restoresTemplate,
  undoOf,
  workloadsOf,
} from './pods.ts';
import { writtenObjects } from './requests.ts';

type Check = Precondition<RevertParams>;

/** The most restart commands that fit into a manual step. */
const MAX_RESTARTS = 4;

/**
 * Returns the deploy tool's own undo, or the advice to fix forward if that undo would break dependent workloads. An
 * edit by hand has no such tool, so without dependents the result is `undefined`.
 */
export const stepOfOwner = ({ revert, workload, deploy }: RevertInput): ManualStep | undefined => {
  const toolDeploy = revert?.deploy;
  // The tool's undo is safe despite dependents if they came with the same deploy, since it takes them back too.
  if (revert?.dependents?.length && !(toolDeploy && revert.ownsDependents))
    return forwardStep(revert.dependents);
  if (toolDeploy === undefined) return undefined;
  const deployed = deploy?.changes.filter(
    (each) => isSameDeployer(each, toolDeploy) && isDuring(each, toolDeploy),
  );
  return withRestart(undoStep(toolDeploy, workload.ref.namespace), deployed ?? []);
};

/**
 * Says that the pods all wait for the same thing, such as a node, which the undone change does not explain:
 * restored pods would wait too. It does not apply while previous pods are Ready, since those may have a fault that the revert
 * does fix.
 */
const unrelatedWait = (facts: RevertInput): string | null => {
  const wait = sharedWaitOf(workloadsOf(facts).flatMap(({ peers }) => peers));
  if (wait === null || facts.peers.some(({ ready }) => ready)) return null;
  // A change of replicas or of a Service may explain any wait, a ConfigMap none, and a template only by certain fields.
  const isExplained = editsOf(facts).some(
    ({ kinds, fields }) =>
      kinds.some((kind) => kind !== 'Template' && kind !== 'ConfigMap') ||
      fields.some(
        (field) => isTemplateField(field) && FIELDS_BEHIND[wait.for].test(field.path.join()),
      ),
  );
  return isExplained ? null : `${wait.text}, which the undone change does not explain`;
};

const changedInConfigMaps = (facts: RevertInput): readonly Setting[] =>
  editsOf(facts)
    .filter(({ object }) => object.kind === 'ConfigMap')
    .flatMap(({ object, fields }) =>
      fields.flatMap(({ path: [part, key = ''], changed, healthy }) =>
        // A path is `data` or `binaryData` and a key. Under `metadata` is only kubectl's copy of the manifest.
        part === 'metadata' ? [] : changedInKey({ configMap: object.name, key }, changed, healthy),
      ),
    );

const partOf = (facts: RevertInput): Part => {
  const { refusal, takesBack, helm } = facts.revert ?? {};
  const reachesPods = replacesPods(facts) || evictsStuckPods(facts);
  const editsOnlyTemplates = editsOf(facts).every(({ kinds }) => kinds.includes('Template'));
  return {
    undo: undoOf(facts),
    reachesPods,
    // Helm, and the command that a user gets for a refused revert, may stop any pod.
    stops: () => reachesPods || Boolean(refusal ?? helm),
    // Helm creates again what its upgrade has pruned.
    needs: helm ? [] : neededByPrevious(facts),
    changesLogin: !editsOnlyTemplates || !restoresTemplate(facts) || Boolean(takesBack ?? helm),
  };
};

export const writer: Writer<RevertParams> = {
  workloadsOf,
  partOf,
  otherSettings: changedInConfigMaps,
  suspendable,
  outsideCause: unrelatedWait,
  stepOfOwner,
  wholeDeployStep: stepOfOwner,
};

const immutableObject = (facts: RevertInput) =>
  editsOf(facts).find((each) => at(liveOf(facts, each), 'immutable') === true)?.object;

/** The manual step for an immutable ConfigMap. Every deploy tool fails on it as well, until it is deleted. */
const replaceConfigMapStep = (facts: RevertInput): ManualStep => {
  const { namespace, name } = immutableObject(facts) ?? facts.workload.ref;
  const ownerStep = stepOfOwner(facts);
  const byTool = facts.revert?.deploy?.origin && ownerStep;
  const place = `-n ${namespace}`;
  const restarts = workloadsOf(facts).map(({ workload: { ref } }) =>
    isUndoneByAbort(ref.kind)
      ? `kubectl argo rollouts restart ${ref.name} ${place}`
      : `kubectl rollout restart ${ref.kind.toLowerCase()}/${ref.name} ${place}`,
  );
  const deploy = byTool
    ? `kubectl delete configmap/${name} ${place} && ${byTool.command}`
    : `kubectl replace --force ${place} -f PREVIOUS_CONFIGMAP`;
  return {
    purpose: `replace ConfigMap ${name} with its previous version, and restart the pods that read it${byTool ? `. For that, ${byTool.purpose}` : ''}`,
    command: [deploy, ...restarts.slice(0, MAX_RESTARTS)].join(' && '),
    loses: ownerStep?.loses ?? 'the changed values',
  };
};

/** Dependents come first, because the later checks advise the deploy tool's undo, which would break them. */
export const reach: readonly Check[] = [
  {
    title: 'Has no other workload come to depend on a ConfigMap or Service that would go back?',
    reason: 'NoWayBack',
    objection: ({ revert }) => {
      const clause = dependentsText(revert?.dependents);
      return clause
        ? `${revert?.summary}, but a revert could break another workload: ${clause}`
        : null;
    },
    manualStep: (facts) => stepOfOwner(facts) ?? forwardStep(facts.revert?.dependents),
  },
  {
    title: 'Is all of the previous state known, and within what a revert may write?',
    reason: 'NoWayBack',
    objection: (facts) => {
      const { refusal, summary, deploy } = facts.revert ?? {};
      if (refusal === undefined) return null;
      const advice = deploy
        ? undoWhole(stepOfOwner(facts))
        : 'undo the change from your own manifests';
      return `${summary}, but ${refusal}. To go back, ${advice}`;
    },
    manualStep: stepOfOwner,
  },
  {
    title: `Does it write at most ${MAX_REVERTED} objects, with the workloads that it restarts?`,
    reason: 'NoWayBack',
    objection: (facts) =>
      writtenObjects(facts).length > MAX_REVERTED
        ? `${facts.revert?.summary}, but a revert writes at most ${MAX_REVERTED} objects. To go back, ${undoWhole(stepOfOwner(facts))}`
        : null,
    manualStep: stepOfOwner,
  },
  {
    title: 'Is no ConfigMap immutable?',
    reason: 'NoWayBack',
    objection: (facts) => {
      const object = immutableObject(facts);
      return object
        ? `ConfigMap ${object.namespace}/${object.name} is immutable, and Homeostat deletes no ConfigMap: \`${replaceConfigMapStep(facts).command}\``
        : null;
    },
    manualStep: replaceConfigMapStep,
  },
];
