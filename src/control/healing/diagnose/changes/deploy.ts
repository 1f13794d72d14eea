// SPDX-License-Identifier: Apache-2.0
/**
 * Builds `status.deploy`: the deploy that the suspect changes belong to, with all its objects and the command that
 * undoes it.
 */

import { type IncidentDeploy, MAX_DEPLOY_OBJECTS } from '../../../../api/deploy.ts';
import { CHANGE_LIMITS, type IncidentChange } from '../../../../api/incident-changes.ts';
import { imagesIn, type ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import {
  type Deploy,
  helmRevisionsIn,
  isSameDeployer,
} from '../../../../base/domain/diagnosis/deploy.ts';
import { migrationAmong, type SeenJob } from '../../../../base/domain/diagnosis/migration.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { afterMigration, undoStep, withRestart } from './owner-command.ts';
import { isRowOf } from './rows.ts';

/** The deploys and Jobs of one namespace, from the change log. */
export interface Deployed {
  readonly namespace: string;
  readonly deploys: readonly Deploy[];
  readonly jobs: readonly SeenJob[];
}

/**
 * Returns whether a user would call these changes a deploy. `kubectl scale` and controllers that write one object have
 * a field manager too, but are none. Without a known origin, such as a Helm release, it takes several changes or
 * `kubectl apply`, whose manager is `kubectl` (server-side) or `kubectl-client-side-apply`.
 */
const isWorthNaming = ({ origin, manager, changes }: Deploy): boolean => {
  if (origin !== undefined) return true;
  if (changes.every(({ kind }) => kind === 'Replicas')) return false;
  return changes.length > 1 || /^kubectl(-client-side-apply)?$/.test(manager);
};

/** Lists each object once, at the place of its first change and with the operation of its last. */
const objectsIn = (changes: readonly ObservedChange[]) => {
  const byKey = new Map(
    changes.map(({ object: { kind, name }, operation }) => [
      keyOf({ kind, name }),
      { kind, name, operation },
    ]),
  );
  return [...byKey.values()];
};

/** Returns `undefined` if the log has no deploy with one of the suspects. */
export const deployOf = (
  { namespace, deploys, jobs }: Deployed,
  suspects: readonly IncidentChange[],
): IncidentDeploy | undefined => {
  const isSuspect = (change: ObservedChange) => suspects.some((row) => isRowOf(change, row));
  const suspected = deploys.filter((each) => isWorthNaming(each) && each.changes.some(isSuspect));
  const [first] = suspected;
  if (first === undefined) return undefined;
  const bySameDeployer = suspected.filter((each) => isSameDeployer(each, first));
  const { origin, toMs } = bySameDeployer.at(-1) ?? first;
  const changes = bySameDeployer.flatMap((each) => each.changes);
  // The suspects go first, so that they are not among the objects that the limit cuts off.
  const objects = objectsIn([...changes.filter(isSuspect), ...changes]);
  const migration = migrationAmong(jobs, {
    newImages: imagesIn(changes, 'to'),
    oldImages: imagesIn(first.changes, 'from'),
    fromMs: first.fromMs,
    release: origin?.name,
  })?.name;
  const helm = helmRevisionsIn(changes);
  const step = withRestart(undoStep(first, namespace), changes);
  const undo = migration ? afterMigration(`Job ${migration}`, step, namespace) : step;
  return {
    manager: first.manager.slice(0, CHANGE_LIMITS.manager),
    ...(origin && { origin }),
    ...(helm && { helm }),
    time: timeText(first.fromMs),
    lastTime: timeText(toMs),
    objects: objects.slice(0, MAX_DEPLOY_OBJECTS),
    ...(objects.length > MAX_DEPLOY_OBJECTS && {
      moreObjects: objects.length - MAX_DEPLOY_OBJECTS,
    }),
    ...(migration && { migration }),
    ...(undo && { undo }),
  };
};
