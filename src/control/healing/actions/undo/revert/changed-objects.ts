// SPDX-License-Identifier: Apache-2.0
/**
 * Decides, for each object in the scope of a revert, which fields are restored and which stay. `proposal.ts` combines
 * these decisions.
 *
 * A "checksum" is a pod annotation with the hash of a ConfigMap or Secret, by which a chart restarts pods when that
 * object changes. A "doubt" is a warning for the approver: `because(reason, text)` gives one if `text` is not false.
 */

import { because, type Clauses } from '../../../../../base/domain/actions/approval-case.ts';
import { serves, type WorkloadFacts } from '../../../../../base/domain/actions/healing.ts';
import type { ChangedObject } from '../../../../../base/domain/actions/revert.ts';
import { HPA, isRestorable } from '../../../../../base/domain/cluster/restorable-kinds.ts';
import { hasOrdinals } from '../../../../../base/domain/cluster/workload-kinds.ts';
import {
  isHomeostatChange,
  isRestartOnly,
  type ObservedChange,
} from '../../../../../base/domain/diagnosis/change.ts';
import { addedReplicas } from '../../../../../base/domain/diagnosis/changes/outage-fit.ts';
import { changesSamePart, DEPLOY_MS } from '../../../../../base/domain/diagnosis/deploy.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { MAX_CHANGED_FIELDS } from '../../../../../kubernetes/objects/changes/snapshot.ts';
import { configMapsOf } from '../../../../../kubernetes/objects/configuration.ts';
import { at } from '../../../../../kubernetes/objects/raw-json.ts';
import { isKedasOwn } from '../../../../../kubernetes/objects/replica-owner.ts';
import { nameList } from '../../../../safety/object-names.ts';
import { ROUNDING_MS } from '../timestamps.ts';
import { isCreatedAgain, isFixed } from './adapters.ts';
import { checksumAt } from './fields.ts';
import { changesWorkload, IN_A_ROW_MS, needsUndo, type Scope } from './scope.ts';

/** Matches the path of a ConfigMap key that may be a credential, such as `data.DB_PASSWORD` or `data.API_KEY`. */
const CREDENTIAL = /passw|pass$|pwd|secret|token|credential|key$/i;
/**
 * Stands in for a missing healthy version when only checksums go back. The checksums are then removed instead of
 * restored. Either way, the next deploy changes the template and so restarts the pods.
 */
const NO_VERSION = { manifest: '{}', sinceMs: 0, isLoaded: true } as const;

type Changes = readonly ObservedChange[];

/** An object is restored (`changed`), cannot be (`refusal`), or may stay as it is (neither). */
export interface RevertDecision {
  readonly changed?: ChangedObject;
  readonly doubts?: Clauses;
  /** Why there is no way back. */
  readonly refusal?: string;
  /**
   * Names the object as `Kind/name` if only Homeostat cannot restore it, so that the deploy's own tool still may.
   * `changed` is set too if nothing but the permission is missing.
   */
  readonly unrestorable?: string;
  /** Someone has changed a suspect again, which may be the fix. */
  readonly isOutdated?: boolean;
}

export const nameOf = ({ object }: Pick<ObservedChange, 'object'>): string =>
  `${object.kind} ${object.name}`;

export const pathsOf = (changes: Changes): readonly string[] =>
  changes.flatMap(({ fields }) => fields.map(({ path }) => path));

const cannotRestore = ({ object }: ObservedChange, refusal: string): RevertDecision => ({
  refusal,
  unrestorable: keyOf(object),
});

/** Whether the log names the changed keys. For a large map, such as `data`, it knows only that the map has changed. */
const changesSingleKeys = ({ kind, operation, fields }: ObservedChange): boolean =>
  operation === 'Updated' &&
  fields.length > 0 &&
  fields.every(({ path }) =>
    kind === 'ConfigMap' ? path.includes('.') : /^metadata\.\w+\./.test(path),
  );

/** Says why an object cannot return to a known version; `undefined` if it can. */
const whyUnrestorable = (objectChanges: Changes, last: ObservedChange, manifest: unknown) => {
  const { kind } = last.object;
  // A deletion matters only if it is the last change, since the object was otherwise created again.
  if (last.operation === 'Deleted' && !isCreatedAgain(kind, manifest))
    return `a revert cannot undo the deletion of ${nameOf(last)}`;
  if (kind === HPA && isKedasOwn(manifest))
    return `${nameOf(last)} belongs to KEDA, which would overwrite a revert`;
  const paths = pathsOf(objectChanges);
  return paths.length > 0 && paths.every((path) => isFixed(kind, path))
    ? `a revert never writes ${nameList(paths)} of ${nameOf(last)}`
    : undefined;
};

/** Returns the later changes to the same parts of the object, which the revert does not undo. */
const laterThan = ({ log, changes }: Scope, objectChanges: Changes): Changes =>
  log.filter((each) => {
    const samePartChanges = objectChanges.filter((one) => changesSamePart(one, each));
    // An ordinary change counts if it follows the first of the object's changes. An undo counts only if it follows the
    // last: an undo in between was overwritten by the next deploy, so nothing of it is left.
    const isUndo = isHomeostatChange(each) || each.isUndo;
    const reference = isUndo ? samePartChanges.at(-1) : samePartChanges[0];
    // Without a reference, `each` changes some other part or object, and `Infinity` excludes it.
    const sinceMs = reference?.atMs ?? Infinity;
    return each.atMs > sinceMs && !changes.includes(each) && !isRestartOnly(each);
  });

/** The paths that a change names outside of a workload's template and replicas, which have their own rules. */
const namedPathsOf = (change: ObservedChange): readonly string[] => {
  if (['Template', 'Replicas'].includes(change.kind)) return [];
  // The log cuts a long list of fields short, and has none for a route whose previous version it has not seen.
  const { length } = change.fields;
  const isIncomplete = length >= MAX_CHANGED_FIELDS || (change.kind === 'Route' && length === 0);
  return isIncomplete && change.kind !== 'ConfigMap' ? ['spec', 'metadata'] : pathsOf([change]);
};

/** Whether later changes may stay: they edit only other keys of a ConfigMap, or other labels and annotations. */
const editOtherKeys = (later: Changes, undone: Changes): boolean =>
  later.every(changesSingleKeys) &&
  undone.every((each) => each.kind !== 'ConfigMap' || changesSingleKeys(each)) &&
  !pathsOf(undone).some((path) => pathsOf(later).includes(path));

/**
 * Decides whether one object can return to its healthy version.
 * @param objectChanges the changes of the object that are to be undone
 */
const decideRestore = (scope: Scope, objectChanges: Changes): RevertDecision => {
  const first = objectChanges[0];
  const last = objectChanges.at(-1);
  if (first === undefined || last === undefined) return {};
  const { object, atMs, earliestMs = atMs } = first;
  const { state, versions } = scope.context;
  const later = laterThan(scope, objectChanges);
  // A rollback or another revert has already restored the object, or a ReplicaHold has raised its minimum.
  if (later.length > 0 && later.every(isHomeostatChange)) return {};
  const keptPaths = pathsOf(later);
  const paths = pathsOf(objectChanges);
  if (later.length > 0 && !editOtherKeys(later, objectChanges))
    return {
      refusal: `${nameOf(first)} has been changed again since`,
      isOutdated: objectChanges.some((each) => scope.isSuspect(each)),
    };
  // If no change needs an undo by itself, only checksums or an ordinary scaling go back, which need no healthy version.
  const healthy =
    versions.before(object, atMs) ?? (objectChanges.some(needsUndo) ? undefined : NO_VERSION);
  const denial =
    versions.isDenied(object) &&
    cannotRestore(
      last,
      `Homeostat may not write ${nameOf(last)} (see the chart values \`revert.kinds\` and \`revert.namespaces\`)`,
    );
  if (healthy === undefined)
    return (
      denial ||
      cannotRestore(
        last,
        `no healthy version of ${nameOf(last)} is known (it had not been healthy for \`revert.healthyFor\`, is too large, or belongs to no target of the policy)`,
      )
    );
  const manifest: unknown = JSON.parse(healthy.manifest);
  const obstacle = whyUnrestorable(objectChanges, last, manifest);
  if (obstacle !== undefined) return cannotRestore(last, obstacle);
  const fixed = [...new Set(paths.filter((path) => isFixed(object.kind, path)))];
  return {
    ...denial,
    changed: {
      object,
      kinds: [...new Set(objectChanges.map(({ kind }) => kind))],
      manager: (objectChanges.findLast(needsUndo) ?? last).manager,
      atMs: earliestMs,
      healthy,
      snapshot: state.changes.snapshot(object),
      keptPaths,
      // A stored version without `kind` has only the template and the replicas, so any other field would be removed.
      namedPaths: at(manifest, 'kind') ? objectChanges.flatMap(namedPathsOf) : [],
    },
    doubts: [
      because(
        'PartialUndo',
        fixed.length > 0 && `${nameList(fixed)} of ${nameOf(last)} is never written, and stays`,
      ),
    ],
  };
};

/**
 * Splits the keys of a ConfigMap that were edited between its healthy version and the suspected deploy into those that
 * are kept and those that are undone.
 *
 * Pods read a variable only when they start, so a sound edit may never have become part of a healthy version, and going
 * back to that version would lose it. An edit is kept if a Ready pod has started with it, or if it may have rotated a
 * password. Any other edit may be the real cause, and is undone. Both lists are empty if the log does not name the
 * changed keys.
 */
const earlierEdits = (scope: Scope, changed: ChangedObject, objectChanges: Changes) => {
  const kept: string[] = [];
  const undone: string[] = [];
  const isData = ({ kind }: ObservedChange): boolean => kind === 'ConfigMap';
  if (!objectChanges.filter(isData).every(changesSingleKeys)) return { kept, undone };
  const deployMs = scope.suspected.fromMs - DEPLOY_MS.usual;
  const readyPodStartsMs = scope
    .podsOf(scope.first)
    .flatMap(({ facts }) => (facts.ready ? facts.createdAtMs : []));
  const edits = scope.log
    .filter(
      (each) =>
        keyOf(each.object) === keyOf(changed.object) &&
        isData(each) &&
        changesSingleKeys(each) &&
        !isHomeostatChange(each),
    )
    .filter(({ atMs }) => atMs >= changed.healthy.sinceMs && atMs < deployMs);
  const lastEditByPath = new Map(
    edits.flatMap((edit) => edit.fields.map(({ path }) => [path, edit] as const)),
  );
  // These keys need no decision here: the deploy's own go back, and those that were edited after it stay.
  const decidedPaths = [
    ...pathsOf(objectChanges.filter(({ atMs }) => atMs >= deployMs)),
    ...changed.keptPaths,
  ];
  for (const [path, edit] of lastEditByPath) {
    if (decidedPaths.includes(path)) continue;
    const isProven =
      !objectChanges.includes(edit) &&
      readyPodStartsMs.some((ms) => ms > edit.atMs - ROUNDING_MS && ms < deployMs);
    if (CREDENTIAL.test(path) || isProven) kept.push(path);
    else undone.push(path);
  }
  return { kept, undone };
};

/** Decides on a ConfigMap, and warns of the earlier edits that the revert affects. */
const decideConfigMap = (scope: Scope, objectChanges: Changes): RevertDecision => {
  const [{ object }] = objectChanges as [ObservedChange];
  const readers = [...scope.workloads].filter((each) =>
    objectChanges.some((one) => scope.uses(each, one)),
  );
  // A ConfigMap with a hash in its name may have come with one bad deploy and gone with the next. If no workload needs
  // it after the revert, it does not matter that it cannot be restored.
  const staysInUse = readers.some(
    (each) =>
      scope.needs(each).configMaps.includes(object.name) ||
      !scope.changes.some((one) => changesWorkload(one, each) && needsUndo(one)),
  );
  const { changed, ...rest } = decideRestore(scope, objectChanges);
  if (changed === undefined) return staysInUse ? rest : {};
  // No pod reads a label or an annotation.
  if (!changed.kinds.includes('ConfigMap'))
    return { ...rest, changed: { ...changed, readers: [] } };
  const { kept, undone } = earlierEdits(scope, changed, objectChanges);
  return {
    ...rest,
    changed: {
      ...changed,
      keptPaths: [...changed.keptPaths, ...kept],
      readers: readers.map(({ ref }) => keyOf(ref)),
    },
    doubts: [
      ...(rest.doubts ?? []),
      because(
        'PartialUndo',
        undone.length > 0 && `an earlier edit of ${nameList(undone)} is undone too`,
      ),
      because('PartialUndo', kept.length > 0 && `an earlier edit of ${nameList(kept)} stays`),
      because(
        'PreviousUnproven',
        !changed.healthy.isLoaded &&
          `no container has started with the previous version of ${object.name}`,
      ),
    ],
  };
};

/**
 * Whether the replicas go back. A scaling to zero always does. Any other scaling does only if it was part of the
 * deploy, nobody has scaled since, and undoing it neither stops all pods nor may lose volumes. Under an autoscaler it
 * must also be a suspect, which shows that the autoscaler has not corrected it.
 */
const restoresReplicas = (scope: Scope, { ref }: WorkloadFacts, scalings: Changes): boolean => {
  if (scalings.some(needsUndo)) return true;
  if (laterThan(scope, scalings).length > 0) return false;
  const isAutoscaled = scope.context.state.changes
    .autoscalers(ref.namespace)
    .some(({ workload }) => workload === keyOf(ref));
  if (isAutoscaled && !scalings.some((each) => scope.isSuspect(each))) return false;
  return scalings.every((each) => {
    const startedFromZero = each.fields[0]?.from === '0';
    // A StatefulSet may delete the volumes of the pods that a scale-down removes.
    const mayLoseVolumes = hasOrdinals(each.object.kind) && addedReplicas(each) > 0;
    return scope.isDeployed(each) && !startedFromZero && !mayLoseVolumes;
  });
};

/**
 * Splits the changed checksums of a template into those that are restored and those that are kept.
 *
 * The checksum of a ConfigMap goes back with that ConfigMap. If it stayed, a deploy that brings the bad value again
 * would not change the template, and would start no pod that shows the fault.
 *
 * A Secret or an unreadable ConfigMap is not restored, so its checksum (`unknown`) is kept. If it went back, a user's
 * later rollback of that object would not change the template, and the pods would keep the bad value.
 */
const checksumsOf = (scope: Scope, workload: WorkloadFacts, objectChanges: Changes) => {
  const reads = scope.context.state.changes.configMapReads(workload.ref);
  const areAllConfigMapsRead = reads.length > 0 && reads.every(({ readMs }) => readMs !== null);
  const { known = [], unknown = [] } = Object.groupBy(
    new Set(pathsOf(objectChanges).filter(checksumAt)),
    (path) => (checksumAt(path) === 'ConfigMap' && areAllConfigMapsRead ? 'known' : 'unknown'),
  );
  const previousPods = scope
    .podsOf(workload)
    .filter(
      ({ facts }) =>
        serves(facts) && facts.createdAtMs < (objectChanges[0]?.atMs ?? 0) - ROUNDING_MS,
    );
  // If all previous pods still serve, restoring the whole template keeps them, and starts no pod.
  return previousPods.length >= workload.desiredReplicas
    ? { restored: [...known, ...unknown], kept: [], unknown }
    : { restored: known, kept: unknown, unknown };
};

/** Finds a change to the template from before the restored ones, with which the workload was never healthy. */
const unprovenTemplateBefore = (scope: Scope, workload: WorkloadFacts, beforeMs: number) =>
  scope.log.find(
    (each) =>
      changesWorkload(each, workload) &&
      each.kind === 'Template' &&
      each.operation === 'Updated' &&
      each.atMs < beforeMs &&
      scope.isUnproven(each),
  );

/** Decides what goes back in a workload: its whole template or only its checksums, its replicas, and its settings. */
const decideWorkload = (
  scope: Scope,
  workload: WorkloadFacts,
  objectChanges: Changes,
): RevertDecision => {
  const { Template: templates = [], Replicas: scalings = [] } = Object.groupBy(
    objectChanges,
    ({ kind }) => kind,
  );
  // A template change that only restarts the pods, as a new checksum does, is no release.
  const isRelease = templates.some(needsUndo);
  const checksums = checksumsOf(scope, workload, templates);
  const restoresOnlyChecksums =
    !isRelease &&
    checksums.restored.length > 0 &&
    laterThan(scope, templates).length === 0 &&
    scope.changes.some(
      (each) => each.kind === 'ConfigMap' && needsUndo(each) && scope.uses(workload, each),
    );
  const restoresScaling = scalings.length > 0 && restoresReplicas(scope, workload, scalings);
  const { changed, ...rest } = decideRestore(
    scope,
    // Scalings and template changes are each restored all together, or not at all.
    objectChanges.filter((each) => {
      if (each.kind === 'Replicas') return restoresScaling;
      return each.kind === 'Template' ? isRelease || restoresOnlyChecksums : needsUndo(each);
    }),
  );
  const { name } = workload.ref;
  // The healthy template may be older than a change that never proved itself, and restoring it undoes that change
  // too. That is accepted with a warning if the change is recent, and refused if it has been in place for long.
  const unproven = isRelease
    ? unprovenTemplateBefore(scope, workload, changed?.atMs ?? 0)
    : undefined;
  if (unproven && unproven.atMs < scope.suspected.fromMs - IN_A_ROW_MS)
    return { refusal: `${name} was never seen healthy with its previous template` };
  const doubts = [
    ...(rest.doubts ?? []),
    because(
      'PartialUndo',
      checksums.unknown.length > 0 &&
        `the checksum of a Secret or an unreadable ConfigMap of ${name} changed too: that is not restored, and may be the cause`,
    ),
    because(
      'PartialUndo',
      scalings.length > 0 && !restoresScaling && `the changed replicas of ${name} stay`,
    ),
    because(
      'PartialUndo',
      unproven !== undefined && `an earlier change to the template of ${name} is undone too`,
    ),
  ];
  if (changed === undefined) return { ...rest, doubts };
  return {
    ...rest,
    changed: {
      ...changed,
      keptPaths: [...changed.keptPaths, ...checksums.kept],
      ...(restoresOnlyChecksums && { checksums: checksums.restored }),
      // A scaling to zero returns to the replicas of the healthy version, and any other to those from just before it.
      ...(restoresScaling &&
        !scalings.some(needsUndo) && { replicas: Number(scalings[0]?.fields[0]?.from) }),
    },
    doubts,
  };
};

/**
 * Whether a change affects how Services reach the pods: a container's `ports`, or any pod label whose name does not end
 * in `chart` or `version`.
 */
export const changesAddress = (change: ObservedChange): boolean =>
  pathsOf([change]).some((path) => /\]\.ports$|metadata\.labels(?!.*(chart|version)$)/.test(path));

/** Whether a change that cannot be restored may stay: it is no suspect, and the previous pods work with it too. */
const mayStay = (scope: Scope, change: ObservedChange): boolean => {
  if (scope.isSuspect(change)) return false;
  if (['Settings', 'Autoscaler'].includes(change.kind)) return true;
  // Nothing is known of what a Secret has, so the previous pods may not work with one that came with the deploy.
  if (change.kind === 'Secret') return !scope.isDeployed(change);
  const changesRouting = (each: ObservedChange): boolean =>
    each.kind === 'Service' ? needsUndo(each) : changesAddress(each);
  return (
    ['Route', 'NetworkPolicy', 'Quota'].includes(change.kind) &&
    scope.isDeployed(change) &&
    !scope.changes.some(changesRouting)
  );
};

/**
 * Returns the ConfigMaps that only the previous template of a workload reads. A deploy tool may have deleted ("pruned")
 * them, and the change log would not show that, since it polls only ConfigMaps that are in use. Returns none unless the
 * whole template goes back.
 */
const prunedConfigMaps = (scope: Scope, changed: ChangedObject): readonly ChangedObject[] => {
  const { kinds, checksums, atMs } = changed;
  const workload = [...scope.workloads].find((each) => changesWorkload(changed, each));
  if (workload === undefined || !kinds.includes('Template') || checksums) return [];
  const inUse = configMapsOf(
    scope.podsOf(workload).filter(({ facts }) => facts.createdAtMs > atMs - ROUNDING_MS),
  );
  return scope.needs(workload).configMaps.flatMap((name): ChangedObject[] => {
    const object = { kind: 'ConfigMap', namespace: workload.ref.namespace, name };
    const healthy = scope.context.versions.before(object, atMs);
    if (healthy === undefined || inUse.includes(name)) return [];
    // The change log has no entry for a pruned ConfigMap, so these fields are empty.
    const unseen = { manager: '', snapshot: undefined, keptPaths: [], readers: [] };
    return [{ ...unseen, object, kinds: ['ConfigMap'], atMs, healthy, mayBePruned: true }];
  });
};

/** Decides on one object that is no workload of the scope, given its changes that need an undo. */
const decideOther = (scope: Scope, changes: Changes): RevertDecision => {
  const last = changes.at(-1);
  if (last === undefined) return {};
  const { kind } = last.object;
  if (kind === 'ConfigMap') return decideConfigMap(scope, changes);
  // A changed template that belongs to no workload in scope is that of a Deployment which a Rollout refers to.
  if (changes.some((each) => each.kind === 'Template'))
    return cannotRestore(
      last,
      `the template is in ${nameOf(last)}, which a Rollout names as its \`workloadRef\``,
    );
  // A Helm revision stands for its objects. It counts by itself only if none of them was seen to change.
  if (last.kind === 'Release')
    return scope.changes.some((each) => each.kind !== 'Release' && !isRestartOnly(each))
      ? {}
      : cannotRestore(last, `Helm release ${last.object.name} changed nothing that Homeostat sees`);
  return isRestorable(kind)
    ? decideRestore(scope, changes)
    : cannotRestore(last, `${nameOf(last)} changed with it, and Homeostat never writes that kind`);
};

/** Decides on one object, given all its changes in the scope. */
const decideObject = (scope: Scope, changes: Changes): RevertDecision => {
  const workload = [...scope.workloads].find((each) =>
    changes.some((one) => changesWorkload(one, each)),
  );
  const toUndo = changes.filter(needsUndo);
  const decision = workload ? decideWorkload(scope, workload, changes) : decideOther(scope, toUndo);
  const isOptional = toUndo.length > 0 && toUndo.every((each) => mayStay(scope, each));
  return decision.refusal && isOptional ? {} : decision;
};

/** Returns one decision for each changed object of the scope, and for each ConfigMap that may have been pruned. */
export const decisionsIn = (scope: Scope): readonly RevertDecision[] => {
  const byObject = Map.groupBy(scope.changes, ({ object }) => keyOf(object));
  const decisions = [...byObject.values()].map((changes) => decideObject(scope, changes));
  const restored = decisions.flatMap(({ changed }) => changed ?? []);
  // A logged change of the same ConfigMap wins, and otherwise the first workload that needs it.
  const all = [...restored, ...restored.flatMap((each) => prunedConfigMaps(scope, each))];
  const pruned = [...Map.groupBy(all, ({ object }) => keyOf(object)).values()].flatMap(
    ([changed]) => (changed?.mayBePruned ? { changed } : []),
  );
  return [...decisions, ...pruned];
};
