// SPDX-License-Identifier: Apache-2.0
/**
 * Finds what else belongs to the deploy of a release: a rollback restores only the template. Pure.
 */

import { serves } from '../../../../base/domain/actions/healing.ts';
import { isOwnChange } from '../../../../base/domain/diagnosis/change.ts';
import {
  checksumOf,
  DEPLOY_MS,
  isSameDeploy,
  type Write,
} from '../../../../base/domain/diagnosis/deploy.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { configurationOf, usesOf } from '../../../../kubernetes/objects/configuration.ts';
import { at, textAt, textsAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';
import { managersOf } from '../../../../kubernetes/objects/replica-owner.ts';
import { ownerStep, undoWhole } from '../../diagnose/changes/owner-command.ts';
import type { VerdictFacts } from '../../diagnose/release/facts.ts';
import { couldBeCause } from '../../diagnose/release/relevance.ts';
import {
  planRollback,
  type RollbackPlan,
  skippedBy,
  undoOf,
} from '../../diagnose/release/revisions.ts';
import { type Undo, writeOf } from '../../diagnose/release/undo.ts';
import { hasNotRun, verdictOn } from '../../diagnose/release/verdict.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { skippedUpgrade, upgradedMember } from '../../execute/shared/deploy/data-upgrade.ts';
import { onlyOfPrevious } from '../../execute/shared/deploy/dependencies.ts';
import { migrationOf, skippedMigration } from '../../execute/shared/deploy/migration.ts';

type Facts = Omit<VerdictFacts, 'deploy'> & Pick<ActionFacts, 'deploy'>;

export const lastManagerOf = ({ holder }: RollbackPlan): string =>
  textAt(
    managersOf(holder, 'template').toSorted(
      (a, b) => (timeAt(b, 'time') ?? 0) - (timeAt(a, 'time') ?? 0),
    )[0],
    'manager',
  );

/** The writes of the template that the rollback undoes, the newest first. */
const releasesOf = (plan: RollbackPlan, { deploy }: Facts): readonly Write[] => {
  return [plan.from, ...skippedBy(plan)].map(
    ({ createdAtMs }) =>
      deploy?.changes.findLast(
        ({ kind, atMs, manager }) =>
          kind === 'Template' && manager !== '' && Math.abs(atMs - createdAtMs) <= DEPLOY_MS.usual,
      ) ?? { manager: lastManagerOf(plan), atMs: createdAtMs },
  );
};

export const changedChecksum = ({ from, to }: RollbackPlan, kind: string): string | undefined => {
  const before = textsAt(to.template, 'metadata', 'annotations');
  return Object.entries(textsAt(from.template, 'metadata', 'annotations')).find(
    ([name, value]) => checksumOf(name) === kind && before[name] !== value,
  )?.[0];
};

export const usedBy = ({ template }: RollbackPlan['to']) => usesOf([configurationOf(template)]);

/** The new pods have both changes, so nothing in them tells the two apart. */
const editedConfigMap = (plan: RollbackPlan, facts: Facts): string | undefined => {
  const { changes = [], suspects = [] } = facts.deploy ?? {};
  const releases = releasesOf(plan, facts);
  const hasChecksum = changedChecksum(plan, 'ConfigMap') !== undefined;
  const belongsToDeploy = (edit: Write, withinMs: number): boolean =>
    releases.some((each) => isSameDeploy(each, edit, withinMs)) ||
    (hasChecksum && edit.atMs > plan.to.createdAtMs + DEPLOY_MS.usual);
  // A pipeline may apply the ConfigMap, and then run `kubectl set image`.
  const isSimultaneous = ({ atMs }: Write): boolean =>
    releases.some((each) => Math.abs(each.atMs - atMs) <= DEPLOY_MS.usual);
  const found = usedBy(plan.to).find((use) => {
    const own = changes.filter(({ object }) => keyOf(object) === keyOf(use));
    const isRead = ({ path }: { readonly path: string }): boolean =>
      use.keys.length === 0 || ['', ...use.keys].includes(path.replace(/^\w+\.?/, ''));
    const logged = own.filter(({ fields }) => fields.some(isRead));
    const suspected = suspects
      .filter((row) => keyOf(row) === keyOf(use) && row.operation !== 'Deleted')
      .map(writeOf);
    return [
      ...logged.filter((each) => belongsToDeploy(each, DEPLOY_MS.usual)),
      ...suspected.filter((each) => isSimultaneous(each) || belongsToDeploy(each, DEPLOY_MS.slow)),
    ].some(({ atMs }) => !own.some((each) => isOwnChange(each) && each.atMs >= atMs));
  });
  return found && `ConfigMap ${found.name}`;
};

/** A checksum also changes with a label, so alone it counts only if pods would start with what it covers. */
const unreadConfiguration = (
  plan: RollbackPlan,
  { deploy, peers, workload }: Facts,
): string | undefined => {
  const previous = peers.filter((pod) => pod.templateHash === plan.to.hash && serves(pod));
  if (previous.length >= workload.desiredReplicas) return undefined;
  const present = usedBy(plan.from).map(keyOf);
  const shared = usedBy(plan.to).filter((each) => present.includes(keyOf(each)));
  const uses = (kind: string): boolean => shared.some((each) => each.kind === kind);
  const isUnread = uses('ConfigMap') ? deploy?.knowsConfigMaps !== true : uses('Secret');
  const name =
    (uses('Secret') && changedChecksum(plan, 'Secret')) ||
    (isUnread && changedChecksum(plan, 'ConfigMap'));
  return name ? `its configuration (\`${name}\`)` : undefined;
};

const otherSuspect = (plan: RollbackPlan, facts: Facts): string | undefined => {
  const { ref, argo } = facts.workload;
  const row = facts.deploy?.suspects
    .filter((each) =>
      each.type === 'ConfigMap'
        ? each.workload !== ref.name
        : ![ref, argo?.workloadRef ?? ref].map(keyOf).includes(keyOf(each)),
    )
    .find((each) =>
      releasesOf(plan, facts).some((release) => isSameDeploy(release, writeOf(each))),
    );
  return row && `${row.kind} ${row.name}`;
};

export const stepOfOwner = (facts: Facts) => {
  const plan = planRollback(facts);
  if (typeof plan === 'string') return undefined;
  const [last, ...earlier] = releasesOf(plan, facts).filter(
    ({ manager }) => manager !== 'kubectl-rollout',
  );
  return ownerStep(plan.holder, last?.manager ?? '', earlier.length > 0);
};

const templatesOf = ({ from, to }: RollbackPlan) => ({ from: from.template, to: to.template });

export const neededByPrevious = (facts: Facts) => {
  const plan = planRollback(facts);
  return typeof plan === 'string' ? [] : onlyOfPrevious(templatesOf(plan));
};

/** A release that has not run has migrated nothing, and nor have the same containers before a restart. */
const earlierReleases = (undo: Undo): Undo => ({
  ...undo,
  skipped: undo.skipped?.filter(({ from }) => couldBeCause(from, undo.from)) ?? [],
});

/** Names a Job or an init container. While only previous pods serve, a rollback exposes shared data to nothing new. */
const migrationStep = ({ to }: RollbackPlan, undo: Undo, hasRun: boolean): string | undefined => {
  const serving = undo.peers.filter(serves);
  if (serving.length > 0 && serving.every(({ templateHash }) => templateHash === to.hash))
    return undefined;
  return hasRun ? migrationOf(undo) : skippedMigration(earlierReleases(undo));
};

/** The same, or a new image that has run on a volume claim. */
export const migrationIn = (plan: RollbackPlan, undo: Undo, hasRun = true): string | undefined => {
  if (plan.isAbort) return undefined;
  return (
    migrationStep(plan, undo, hasRun) ??
    (hasRun
      ? (upgradedMember(undo) ?? skippedUpgrade(undo))
      : skippedUpgrade(earlierReleases(undo)))
  );
};

/** Names a migration after which the rollback needs approval at least. */
export const possibleMigration = (plan: RollbackPlan, facts: ActionFacts & Facts) =>
  at(facts.policyParams, 'afterMigration') === 'Allow'
    ? undefined
    : migrationIn(plan, undoOf(plan, facts), !hasNotRun(verdictOn(facts)));

/** Names a migration that rules the rollback out. */
export const migrationBefore = (facts: ActionFacts & Facts): string | undefined => {
  const plan = planRollback(facts);
  if (typeof plan === 'string') return undefined;
  const migration = possibleMigration(plan, facts);
  if (!migration || at(facts.policyParams, 'afterMigration') !== undefined) return migration;
  // That the last image has converted its files is only a guess, which the approver is warned of.
  const [found, undo] = [verdictOn(facts), undoOf(plan, facts)];
  return found.verdict === 'Cause' && skippedBy(plan).length === 0
    ? undefined
    : (migrationStep(plan, undo, !hasNotRun(found)) ?? skippedUpgrade(earlierReleases(undo)));
};

/** Names what the rollback would leave of its deploy, and may be the cause. `isSetting`: pods read it when they start. */
export const leftOfDeploy = (
  plan: RollbackPlan,
  facts: Facts,
): { readonly name: string; readonly isSetting: boolean } | undefined => {
  const found = verdictOn(facts);
  // An abort leaves the template to its owner.
  if (plan.isAbort || hasNotRun(found)) return undefined;
  const setting = editedConfigMap(plan, facts) ?? unreadConfiguration(plan, facts);
  const name = setting ?? (found.verdict === 'Cause' ? undefined : otherSuspect(plan, facts));
  return name === undefined ? undefined : { name, isSetting: setting !== undefined };
};

/** The same as a clause about the workload. */
export const otherHalf = (plan: RollbackPlan, facts: Facts): string | null => {
  const left = leftOfDeploy(plan, facts);
  return left === undefined
    ? null
    : `was deployed together with a change to ${left.name}, which may be the cause and which a rollback would leave, so ${undoWhole(stepOfOwner(facts))}`;
};
