// SPDX-License-Identifier: Apache-2.0
/** New versions of a workload, from the ReplicaSets that a Deployment or Rollout keeps of them. */

import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { maskedChangeCause } from '../../kubernetes/objects/masked-template.ts';
import { listAt, textAt, textsAt, timeAt } from '../../kubernetes/objects/raw-json.ts';
import { revisionKeyIn } from '../../kubernetes/objects/revision.ts';
import type { Activity, WhyFacts } from './activity.ts';
import { recordedRollout } from './changes.ts';
import { changedBy, managerName } from './managers.ts';
import { stepsOf } from './replica-steps.ts';

const RESTARTED = 'kubectl.kubernetes.io/restartedAt';
const CAUSE = 'kubernetes.io/change-cause';
/** Under `Recreate`, the earlier ReplicaSet grows only after the old pods' grace period. */
const REVERT_MS = 45_000;

const notesOf = (object: KubeObject): Readonly<Record<string, string>> =>
  textsAt(object, 'metadata', 'annotations');

/** One version. A ReplicaSet has several if the workload came back to it. */
interface Revision {
  readonly number: number;
  readonly set: KubeObject;
  readonly isBack: boolean;
}

const revisionsOf = (set: KubeObject): readonly Revision[] => {
  const key = revisionKeyIn(notesOf(set));
  const { [`${key}-history`]: earlier, [key]: latest = '0' } = notesOf(set);
  return [...(earlier?.split(',') ?? []), latest].map((text, index) => ({
    number: Number(text),
    set,
    isBack: index > 0,
  }));
};

const createdMs = (set: KubeObject): number => timeAt(set, 'metadata', 'creationTimestamp') ?? 0;

const containersOf = (set: KubeObject): ReadonlyMap<string, string> =>
  new Map(
    listAt(set, 'spec', 'template', 'spec', 'containers').map((each) => [
      textAt(each, 'name'),
      textAt(each, 'image'),
    ]),
  );

const restartedAt = (set: KubeObject): string =>
  textsAt(set, 'spec', 'template', 'metadata', 'annotations')[RESTARTED] ?? '';

/** What a version has that the one before it had not. */
const difference = (set: KubeObject, before: KubeObject, fields: readonly string[]): string => {
  const images = containersOf(before);
  const changed = [...containersOf(set)]
    .filter(([name, image]) => images.get(name) !== image)
    .map(([name, image]) =>
      images.has(name)
        ? `${name} runs ${image} instead of ${images.get(name)}`
        : `${name} is new, with ${image}`,
    );
  if (changed.length > 0) return changed.join('; ');
  return restartedAt(set) === restartedAt(before)
    ? fields.join(', ') || 'same images, but something else in the pod template changed'
    : 'a restart was requested, nothing else changed';
};

/** Returns when Homeostat's rollback made a revision. A HealingAction names the one that it left only in its undo command. */
const rolledBackAtMs = ({ number }: Revision, { actions, workload }: WhyFacts): number | null => {
  const own = actions.findLast(
    (each) =>
      textAt(each, 'spec', 'workload', 'uid') === workload.metadata.uid &&
      textAt(each, 'spec', 'undoCommand').endsWith(` --to-revision=${number - 1}`) &&
      timeAt(each, 'status', 'actedAt') !== null,
  );
  return timeAt(own, 'status', 'actedAt');
};

/** A revert names no revision, and gives its fields back to their manager. So only the time tells that it made one. */
const wasMadeByRevert = (
  { isBack }: Revision,
  atMs: number,
  { actions, workload, kind }: WhyFacts,
): boolean =>
  isBack &&
  actions.some(
    (each) =>
      Math.abs(atMs - (timeAt(each, 'status', 'actedAt') ?? Infinity)) <= REVERT_MS &&
      listAt(each, 'spec', 'revert', 'fields').some(
        (field) =>
          textAt(field, 'kind') === kind &&
          textAt(field, 'name') === workload.metadata.name &&
          textAt(field, 'path').startsWith('spec.template.'),
      ),
  );

/** A ReplicaSet that comes back keeps its creation time. It grows then, and the Deployment reports progress. */
const returnedAtMs = ({ set }: Revision, afterMs: number, isLatest: boolean, facts: WhyFacts) => {
  const grown = stepsOf(facts.events).find(
    ({ atMs, replicaSet, isGrowing }) =>
      replicaSet === set.metadata.name && isGrowing && atMs > afterMs,
  );
  const progress = listAt(facts.workload, 'status', 'conditions').find(
    (each) => textAt(each, 'type') === 'Progressing',
  );
  return grown?.atMs ?? (isLatest ? timeAt(progress, 'lastUpdateTime') : null);
};

const changeText = (
  { number, set, isBack }: Revision,
  before: Revision | undefined,
  fields: readonly string[] = [],
): string => {
  const images = [...containersOf(set).values()].join(', ');
  const what = before === undefined ? images : difference(set, before.set, fields);
  const verb = before === undefined ? 'rolled out' : 'rolled out a change';
  return `${isBack ? 'rolled back to an earlier version' : verb}: ${what} (revision ${number})`;
};

/** Lists each version that is kept, ten by default, unless its time is no longer known. */
export const rollouts = (facts: WhyFacts): readonly Activity[] => {
  const revisions = facts.replicaSets.flatMap(revisionsOf).sort((a, b) => a.number - b.number);
  let lastMs = 0;
  return revisions.flatMap((revision, index): readonly Activity[] => {
    const { set, isBack } = revision;
    const ownMs = rolledBackAtMs(revision, facts);
    const isLatest = index === revisions.length - 1;
    const atMs =
      ownMs ?? (isBack ? returnedAtMs(revision, lastMs, isLatest, facts) : createdMs(set));
    if (atMs === null) return [];
    lastMs = atMs;
    // The HealingAction has a line of its own.
    if (ownMs !== null) return [];
    const recorded = recordedRollout(facts, atMs);
    // A return may be a rollback by Homeostat whose HealingAction was deleted.
    const manager = wasMadeByRevert(revision, atMs, facts)
      ? 'homeostat'
      : changedBy(facts.workload, { field: 'template', atMs, isLast: false });
    return [
      {
        atMs,
        who: manager || managerName(recorded?.manager) || (isBack ? 'unknown' : 'somebody'),
        did: changeText(revision, revisions[index - 1], recorded?.fields),
        because: isBack ? '' : maskedChangeCause(notesOf(set)[CAUSE] ?? ''),
        mark: 'plain',
        see: `replicaset/${set.metadata.name}`,
      },
    ];
  });
};
