// SPDX-License-Identifier: Apache-2.0
/**
 * The preconditions on whether a revert can lead back to a working state, and the manual step that a user gets if it
 * cannot. The "owner" is the tool that made the deploy, such as Helm.
 */

import type { ManualStep } from '../../../../api/replication.ts';
import { MAX_REVERTED } from '../../../../base/domain/actions/revert.ts';
import { isUndoneByAbort } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isDuring, isSameDeployer } from '../../../../base/domain/diagnosis/deploy.ts';
import { FIELDS_BEHIND, sharedWaitOf } from '../../../../base/domain/diagnosis/pod-wait.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import { workloadText } from '../../../safety/object-names.ts';
import { dependentsText, forwardStep } from '../../diagnose/changes/dependents.ts';
import {
  afterMigration,
  undoStep,
  undoWhole,
  withRestart,
} from '../../diagnose/changes/owner-command.ts';
import { lostLimit } from '../../diagnose/release/lost-limit.ts';
import type { Precondition } from '../../execute/action.ts';
import { skippedUpgrade, upgradedMember } from '../../execute/shared/deploy/data-upgrade.ts';
import { missingDependencies } from '../../execute/shared/deploy/dependencies.ts';
import { awaitedHook, withExcuses } from '../../execute/shared/deploy/hooks.ts';
import { migrationOf } from '../../execute/shared/deploy/migration.ts';
import { previousLimitSuffices } from '../../execute/shared/deploy/previous-limit.ts';
import { refusedLogin } from '../../execute/shared/deploy/refused-login.ts';
import { isTemplateField } from './edits.ts';
import { moreThanRestart } from './only-restart.ts';
import type { RevertParams } from './params.ts';
import {
  editsOf,
  liveOf,
  neededByPrevious,
  type RevertInput,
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

/** Makes a check of one workload cover all of them. */
export const onEveryWorkload = ({ objection, manualStep, ...check }: Check): Check => ({
  ...check,
  objection: (facts) => workloadsOf(facts).flatMap((each) => objection(each) ?? [])[0] ?? null,
  manualStep: (facts) => manualStep?.(workloadsOf(facts).find(objection) ?? facts),
});

/** Names what may have migrated data for the new version. */
const migration = (facts: RevertInput): string | undefined => {
  const { revert, deploy } = facts;
  // A refused proposal has no edits, and so no templates to compare. Only a Job that the deploy is known to have run
  // counts.
  if (revert?.refusal) return deploy?.migration && `Job ${deploy.migration}`;
  const undo = withExcuses(undoOf(facts), facts);
  return migrationOf(undo) ?? upgradedMember(undo) ?? skippedUpgrade(undo);
};

/**
 * Refuses if the pods all wait for the same thing, such as a node, and the undone change does not explain that:
 * restored pods would wait too. It passes while previous pods are Ready, since those may have a fault that the revert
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
  return isExplained
    ? null
    : `${facts.revert?.summary}, but ${wait.text}, which that does not explain`;
};

/**
 * Refuses if logins fail and the previous templates would use the same credentials. It passes if a ConfigMap or a
 * Service goes back, which may lead to another server or user.
 */
const sameCredentials = (facts: RevertInput): string | null => {
  const editsOnlyTemplates = editsOf(facts).every(({ kinds }) => kinds.includes('Template'));
  if (!editsOnlyTemplates || !restoresTemplate(facts) || facts.revert?.takesBack) return null;
  const clauses = workloadsOf(facts).map((each) => refusedLogin(undoOf(each), facts));
  // `null` means that this workload's previous template may help, which is enough to pass.
  return clauses.includes(null) ? null : `${workloadText(facts.workload.ref)} ${clauses[0]}`;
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

/**
 * The first check that objects gives the refusal and its manual step. Migrations and dependents come first, because
 * later checks advise the deploy tool's undo, which is not safe in those two cases.
 */
export const wayBack: readonly Check[] = [
  onEveryWorkload({
    title: 'Has no migration run with an image that would be replaced?',
    reason: 'NoWayBack',
    objection: (facts) => {
      const migrator = migration(facts);
      return migrator
        ? `${facts.revert?.summary}, but ${migrator} may have migrated the data, so the previous version may not work any more: deploy a fix`
        : null;
    },
    manualStep: (facts) =>
      afterMigration(migration(facts) ?? '', stepOfOwner(facts), facts.workload.ref.namespace),
  }),
  {
    title: 'Have the Jobs of the release ended or failed, and have its pods failed since?',
    reason: 'NotCorroborated',
    objection: (facts) => {
      // Only the failing workload can show that it fails despite the Jobs. One that works has nothing to wait for.
      const why = awaitedHook(undoOf(facts), facts);
      return why && `${workloadText(facts.workload.ref)} is not reverted yet: ${why}`;
    },
  },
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
    title: 'Is more wrong with the new pods than the loss of a raised limit?',
    reason: 'NoWayBack',
    objection: (facts) => {
      const why = lostLimit(undoOf(facts));
      return why && `${facts.revert?.summary}, but ${why}`;
    },
  },
  {
    title: 'Is more wrong with the new pods than a wait for a node or a readiness gate?',
    reason: 'NoWayBack',
    objection: unrelatedWait,
  },
  moreThanRestart,
  onEveryWorkload(previousLimitSuffices(undoOf)),
  {
    title: 'If logins are refused: could what goes back change that?',
    reason: 'NoWayBack',
    objection: sameCredentials,
    manualStep: stepOfOwner,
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
  onEveryWorkload({
    title:
      'Does everything that only a previous template refers to still exist, or is it restored?',
    reason: 'NoWayBack',
    objection: (facts) => {
      const clause = missingDependencies(neededByPrevious(facts), facts);
      return clause && `${workloadText(facts.workload.ref)} ${clause}`;
    },
    manualStep: stepOfOwner,
  }),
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
