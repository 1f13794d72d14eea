// SPDX-License-Identifier: Apache-2.0
/**
 * A rollback restores only the pod template. This file finds the "other half" of the deploy, which would stay: an
 * edited ConfigMap or Secret, or another suspect object.
 */

import { serves } from '../../../../../base/domain/actions/healing.ts';
import { isHomeostatChange } from '../../../../../base/domain/diagnosis/change.ts';
import {
  checksumOf,
  DEPLOY_MS,
  isSameDeploy,
  type Write,
} from '../../../../../base/domain/diagnosis/deploy.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { configurationOf, usesOf } from '../../../../../kubernetes/objects/configuration.ts';
import { marksOf, textAt, timeAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { managersOf } from '../../../../../kubernetes/objects/replica-owner.ts';
import { ownerStep, undoWhole } from '../../../diagnose/changes/owner-command.ts';
import type { VerdictFacts } from '../../../diagnose/release/facts.ts';
import { planRollback, type RollbackPlan, skippedBy } from '../../../diagnose/release/revisions.ts';
import { writeOf } from '../../../diagnose/release/undo.ts';
import { hasNotRun, verdictOn } from '../../../diagnose/release/verdict.ts';
import type { ActionFacts } from '../../../execute/action.ts';

type Facts = Omit<VerdictFacts, 'deploy'> & Pick<ActionFacts, 'deploy'>;

/** The field manager that last wrote the template. */
export const lastManagerOf = ({ holder }: RollbackPlan): string =>
  textAt(
    managersOf(holder, 'template').toSorted(
      (a, b) => (timeAt(b, 'time') ?? 0) - (timeAt(a, 'time') ?? 0),
    )[0],
    'manager',
  );

/**
 * The writes of the template that the rollback undoes, the newest first. Each is taken from the change log. If that has
 * none near the time of the revision, the template's last manager is assumed to have made it.
 */
const releasesOf = (plan: RollbackPlan, { deploy }: Facts): readonly Write[] =>
  [plan.from, ...skippedBy(plan)].map(({ createdAtMs }) => {
    const logged = deploy?.changes.findLast(
      ({ kind, atMs, manager }) =>
        kind === 'Template' && manager !== '' && Math.abs(atMs - createdAtMs) <= DEPLOY_MS.usual,
    );
    return logged ?? { manager: lastManagerOf(plan), atMs: createdAtMs };
  });

/** Lists the checksum annotations of the bad revision that the other one does not have. */
export const changedChecksums = ({ from, to }: RollbackPlan) =>
  Object.entries(marksOf(from.template).annotations).filter(
    ([name, value]) => checksumOf(name) && marksOf(to.template).annotations[name] !== value,
  );

/** Names the first of those for a `kind` of object. */
export const changedChecksum = (plan: RollbackPlan, kind: string): string | undefined =>
  changedChecksums(plan).find(([name]) => checksumOf(name) === kind)?.[0];

/** The ConfigMaps and Secrets that a revision reads. */
export const usedBy = ({ template }: RollbackPlan['to']) => usesOf([configurationOf(template)]);

/** Names a ConfigMap that was edited with the release. The new pods have both changes, so either may be the cause. */
const editedConfigMap = (plan: RollbackPlan, facts: Facts): string | undefined => {
  const { changes = [], suspects = [] } = facts.deploy ?? {};
  const releases = releasesOf(plan, facts);
  const hasChangedChecksum = changedChecksum(plan, 'ConfigMap') !== undefined;
  // A changed checksum proves that a ConfigMap was edited between the two revisions, so then any edit since the
  // previous revision's own deploy counts.
  const belongsToDeploy = (edit: Write, withinMs: number): boolean =>
    releases.some((each) => isSameDeploy(each, edit, withinMs)) ||
    (hasChangedChecksum && edit.atMs > plan.to.createdAtMs + DEPLOY_MS.usual);
  // A pipeline may apply the ConfigMap, and then run `kubectl set image`.
  const isSimultaneous = ({ atMs }: Write): boolean =>
    releases.some((each) => Math.abs(each.atMs - atMs) <= DEPLOY_MS.usual);
  const edited = usedBy(plan.to).find((use) => {
    const objectChanges = changes.filter(({ object }) => keyOf(object) === keyOf(use));
    // A path is `data.KEY`, or only `data` if the changed keys are unknown, which leaves `''` and counts as read. If
    // `keys` is empty, the pods read the whole ConfigMap.
    const isRead = ({ path }: { readonly path: string }): boolean =>
      use.keys.length === 0 || ['', ...use.keys].includes(path.replace(/^\w+\.?/, ''));
    const logged = objectChanges
      .filter(({ fields }) => fields.some(isRead))
      .filter((each) => belongsToDeploy(each, DEPLOY_MS.usual));
    const suspected = suspects
      .filter((row) => keyOf(row) === keyOf(use) && row.operation !== 'Deleted')
      .map(writeOf)
      .filter((each) => isSimultaneous(each) || belongsToDeploy(each, DEPLOY_MS.slow));
    const isReverted = ({ atMs }: Write): boolean =>
      objectChanges.some((each) => isHomeostatChange(each) && each.atMs >= atMs);
    return [...logged, ...suspected].some((each) => !isReverted(each));
  });
  return edited && `ConfigMap ${edited.name}`;
};

/**
 * Names a changed checksum of an object that the operator cannot read. A checksum also changes with a label, so it
 * counts only if the rollback would start pods that read such an object.
 */
const unreadConfiguration = (
  plan: RollbackPlan,
  { deploy, peers, workload }: Facts,
): string | undefined => {
  const servingPreviousPods = peers.filter(
    (pod) => pod.templateHash === plan.to.hash && serves(pod),
  );
  if (servingPreviousPods.length >= workload.desiredReplicas) return undefined;
  const present = usedBy(plan.from).map(keyOf);
  const shared = usedBy(plan.to).filter((each) => present.includes(keyOf(each)));
  const uses = (kind: string): boolean => shared.some((each) => each.kind === kind);
  // A checksum that is named like a ConfigMap's may be that of a Secret, if the pods read no ConfigMap.
  const isUnread = uses('ConfigMap') ? deploy?.knowsConfigMaps !== true : uses('Secret');
  const secretChecksum = uses('Secret') ? changedChecksum(plan, 'Secret') : undefined;
  const configMapChecksum = isUnread ? changedChecksum(plan, 'ConfigMap') : undefined;
  const name = secretChecksum ?? configMapChecksum;
  return name ? `its configuration (\`${name}\`)` : undefined;
};

/** Names a suspect of the Incident, outside this workload, that the same deploy has changed. */
const otherSuspect = (plan: RollbackPlan, facts: Facts): string | undefined => {
  const { ref, argo } = facts.workload;
  const row = facts.deploy?.suspects
    .filter((each) =>
      // The workload's own ConfigMaps are left to `editedConfigMap`, and its own template is what the rollback undoes.
      each.type === 'ConfigMap'
        ? each.workload !== ref.name
        : ![ref, argo?.workloadRef ?? ref].map(keyOf).includes(keyOf(each)),
    )
    .find((each) =>
      releasesOf(plan, facts).some((release) => isSameDeploy(release, writeOf(each))),
    );
  return row && `${row.kind} ${row.name}`;
};

/** Returns how the deploy tool, such as Helm, undoes the whole deploy. */
export const stepOfOwner = (facts: Facts) => {
  const plan = planRollback(facts);
  if (typeof plan === 'string') return undefined;
  // Restarts and undos with `kubectl rollout` are no deploys of the tool, so they are skipped.
  const last = releasesOf(plan, facts).find(({ manager }) => manager !== 'kubectl-rollout');
  return ownerStep(plan.holder, last?.manager ?? '');
};

/** Names what the rollback would leave of its deploy, and may be the cause. `isSetting`: pods read it when they start. */
export const leftOfDeploy = (
  plan: RollbackPlan,
  facts: Facts,
): { readonly name: string; readonly isSetting: boolean } | undefined => {
  const verdict = verdictOn(facts);
  // An abort does not write the template, so it splits no deploy. A release that never ran cannot have failed on a
  // setting.
  if (plan.isAbort || hasNotRun(verdict)) return undefined;
  const setting = editedConfigMap(plan, facts) ?? unreadConfiguration(plan, facts);
  if (setting !== undefined) return { name: setting, isSetting: true };
  // A setting counts whatever the verdict, since the new pods have both changes. Any other object matters only while
  // the release is not known to be the cause.
  if (verdict.verdict === 'Cause') return undefined;
  const suspect = otherSuspect(plan, facts);
  return suspect === undefined ? undefined : { name: suspect, isSetting: false };
};

/** Words `leftOfDeploy` as a clause about the workload. */
export const otherHalf = (plan: RollbackPlan, facts: Facts): string | null => {
  const left = leftOfDeploy(plan, facts);
  return left === undefined
    ? null
    : `was deployed together with a change to ${left.name}, which may be the cause and which a rollback would leave, so ${undoWhole(stepOfOwner(facts))}`;
};
