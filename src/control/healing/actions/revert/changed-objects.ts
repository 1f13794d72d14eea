// SPDX-License-Identifier: Apache-2.0
/** Decides, for each object in the scope of a revert, what is restored and what stays. No I/O. */

import { because, type Clauses } from '../../../../base/domain/actions/approval-case.ts';
import { serves, type WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { ChangedObject } from '../../../../base/domain/actions/revert.ts';
import { hasOrdinals } from '../../../../base/domain/cluster/workload-kinds.ts';
import {
  isOwnChange,
  isRestartOnly,
  type ObservedChange,
} from '../../../../base/domain/diagnosis/change.ts';
import { addedReplicas } from '../../../../base/domain/diagnosis/changes/outage-fit.ts';
import { changesSamePart, DEPLOY_MS } from '../../../../base/domain/diagnosis/deploy.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { configMapsOf } from '../../../../kubernetes/objects/configuration.ts';
import { nameList } from '../../../safety/object-names.ts';
import { ADAPTERS } from './adapters.ts';
import { checksumAt } from './fields.ts';
import { changesOwnWorkload, IN_A_ROW_MS, matters, type Scope } from './scope.ts';

const CREDENTIAL = /passw|pass$|pwd|secret|token|credential|key$/i;
const SECURITY =
  /\.(securityContext|serviceAccountName|automountServiceAccountToken|host(Network|PID|IPC|Users))$/;
/** Without a healthy version a checksum is removed, which the next deploy notices as well. */
const NO_VERSION = { manifest: '{}', sinceMs: 0, isLoaded: true } as const;

type Changes = readonly ObservedChange[];

/** Without any field, the object is left as it is. */
export interface RevertDecision {
  readonly changed?: ChangedObject;
  readonly doubts?: Clauses;
  /** Why there is no way back. */
  readonly refusal?: string;
  /** Someone has changed a suspect again, which may be the fix. */
  readonly isOutdated?: boolean;
}

export const nameOf = ({ object }: Pick<ObservedChange, 'object'>): string =>
  `${object.kind} ${object.name}`;

export const pathsOf = (changes: Changes): readonly string[] =>
  changes.flatMap(({ fields }) => fields.map(({ path }) => path));

/** Of a large ConfigMap the log knows only that `data` has changed. */
const changesSingleKeys = ({ kind, operation, fields }: ObservedChange): boolean =>
  kind === 'ConfigMap' &&
  operation === 'Updated' &&
  fields.length > 0 &&
  fields.every(({ path }) => path.includes('.'));

/** The changes to the same parts since, which are not undone. */
const laterThan = ({ log, changes }: Scope, own: Changes): Changes =>
  log.filter((each) => {
    const same = own.filter((one) => changesSamePart(one, each));
    // An undo that a deploy has overwritten leaves nothing to keep.
    const sinceMs = same.at(isOwnChange(each) || each.isUndo ? -1 : 0)?.atMs ?? Infinity;
    return each.atMs > sinceMs && !changes.includes(each) && !isRestartOnly(each);
  });

/** @param own the changes of one object that go back */
const restoring = (scope: Scope, own: Changes): RevertDecision => {
  const [first, last] = [own[0], own.at(-1)];
  if (first === undefined || last === undefined) return {};
  const [{ object, atMs, earliestMs = atMs }, { state, versions }] = [first, scope.context];
  const later = laterThan(scope, own);
  // A rollback or another revert has restored it.
  if (later.length > 0 && later.every(isOwnChange)) return {};
  const keptPaths = pathsOf(later);
  const isUntouched =
    later.length === 0 ||
    ([...own, ...later].every(changesSingleKeys) &&
      !pathsOf(own).some((path) => keptPaths.includes(path)));
  if (!isUntouched)
    return {
      refusal: `${nameOf(first)} has been changed again since`,
      isOutdated: own.some((each) => scope.isSuspect(each)),
    };
  const healthy = versions.before(object, atMs) ?? (own.some(matters) ? undefined : NO_VERSION);
  if (healthy === undefined)
    return {
      refusal: `no healthy version of ${nameOf(first)} is known (it had not been healthy for \`revert.healthyFor\`, is too large, or belongs to no target of the policy)`,
    };
  const manifest: unknown = JSON.parse(healthy.manifest);
  const refused = own
    .filter((each) => each.operation !== 'Deleted' || each === last)
    .find((each) => !ADAPTERS[each.kind]?.accepts(each, manifest));
  if (refused !== undefined)
    return {
      refusal: `a revert cannot undo ${refused.operation === 'Deleted' ? 'the deletion of' : 'this change to'} ${nameOf(refused)}`,
    };
  const [kinds, snapshot] = [
    [...new Set(own.map(({ kind }) => kind))],
    state.changes.snapshot(object),
  ];
  const { manager } = own.findLast(matters) ?? last;
  return { changed: { object, kinds, manager, atMs: earliestMs, healthy, snapshot, keptPaths } };
};

/**
 * A variable changes only when its container starts, so a sound edit may be missing from the healthy version. It stays
 * if a Ready pod has started with it, or if it may have rotated a password. Any other may be the real cause.
 */
const earlierEdits = (scope: Scope, changed: ChangedObject, own: Changes) => {
  const fromMs = scope.suspected.fromMs - DEPLOY_MS.usual;
  const recent = own.filter(({ atMs }) => atMs >= fromMs);
  const starts = scope
    .podsOf(scope.first)
    .flatMap(({ facts }) => (facts.ready ? facts.createdAtMs : []));
  const edits = (own.every(changesSingleKeys) ? scope.log : [])
    .filter(
      (each) =>
        keyOf(each.object) === keyOf(changed.object) &&
        changesSingleKeys(each) &&
        !isOwnChange(each),
    )
    .filter(({ atMs }) => atMs >= changed.healthy.sinceMs && atMs < fromMs);
  const lastEdits = new Map(
    edits.flatMap((edit) => edit.fields.map(({ path }) => [path, edit] as const)),
  );
  const stays = (path: string, edit: ObservedChange): boolean =>
    CREDENTIAL.test(path) ||
    (!own.includes(edit) && starts.some((ms) => ms > edit.atMs - 1_000 && ms < fromMs));
  const entries = [...lastEdits].filter(
    ([path]) => ![...pathsOf(recent), ...changed.keptPaths].includes(path),
  );
  return {
    kept: entries.flatMap(([path, edit]) => (stays(path, edit) ? path : [])),
    undone: entries.flatMap(([path, edit]) => (stays(path, edit) ? [] : path)),
  };
};

const ofConfigMap = (scope: Scope, own: Changes): RevertDecision => {
  const [{ object }] = own as [ObservedChange];
  const readers = [...scope.workloads].filter((each) => own.some((one) => scope.uses(each, one)));
  // One with a hash in its name may have come with one bad deploy, and gone with the next.
  const staysInUse = readers.some(
    (each) =>
      scope.needs(each).configMaps.includes(object.name) ||
      !scope.changes.some((one) => changesOwnWorkload(one, each) && matters(one)),
  );
  const { changed, ...rest } = restoring(scope, own);
  if (changed === undefined) return staysInUse ? rest : {};
  const { kept, undone } = earlierEdits(scope, changed, own);
  // If nothing else changed, the new value is the fault.
  const credentials = (
    pathsOf(scope.changes.filter(matters)).length > 1 ? pathsOf(own) : []
  ).filter((path) => CREDENTIAL.test(path) && !kept.includes(path));
  return {
    changed: {
      ...changed,
      keptPaths: [...changed.keptPaths, ...kept],
      readers: readers.map(({ ref }) => keyOf(ref)),
    },
    doubts: [
      because(
        'SecurityControl',
        credentials.length > 0 &&
          `${nameList(credentials)} may be a rotated credential: check that the previous value is still valid`,
      ),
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

/** A StatefulSet may delete the volumes of the pods that a scaling removes. */
const restoresReplicas = (scope: Scope, own: Changes): boolean =>
  own.some(matters) ||
  (laterThan(scope, own).length === 0 &&
    own.every(
      (each) =>
        scope.isDeployed(each) &&
        each.fields[0]?.from !== '0' &&
        !(hasOrdinals(each.object.kind) && addedReplicas(each) > 0),
    ));

/**
 * A checksum goes back with its ConfigMap, or the next deploy would write the bad value again and start no pod. One of
 * a Secret or an unreadable ConfigMap stays, or the owner's rollback of that would restart none.
 */
const checksumsOf = (scope: Scope, workload: WorkloadFacts, own: Changes) => {
  const reads = scope.context.state.changes.configMapReads(workload.ref);
  const isRead = reads.length > 0 && reads.every(({ readMs }) => readMs !== null);
  const { known = [], unknown = [] } = Object.groupBy(
    new Set(pathsOf(own).filter(checksumAt)),
    (path) => (checksumAt(path) === 'ConfigMap' && isRead ? 'known' : 'unknown'),
  );
  const previous = scope
    .podsOf(workload)
    .filter(({ facts }) => serves(facts) && facts.createdAtMs < (own[0]?.atMs ?? 0) - 1_000);
  // With its whole template back, no pod starts.
  return previous.length >= workload.desiredReplicas
    ? { restored: [...known, ...unknown], kept: [], unknown }
    : { restored: known, kept: unknown, unknown };
};

const ofWorkload = (scope: Scope, workload: WorkloadFacts, own: Changes): RevertDecision => {
  const { Template: templates = [], Replicas: scalings = [] } = Object.groupBy(
    own,
    ({ kind }) => kind,
  );
  const isRelease = templates.some(matters);
  const { restored, kept, unknown } = checksumsOf(scope, workload, templates);
  const hasChecksums =
    !isRelease &&
    restored.length > 0 &&
    laterThan(scope, templates).length === 0 &&
    scope.changes.some(
      (each) => each.kind === 'ConfigMap' && matters(each) && scope.uses(workload, each),
    );
  const isScaled = scalings.length > 0 && restoresReplicas(scope, scalings);
  const { changed, ...rest } = restoring(
    scope,
    own.filter(({ kind }) => (kind === 'Replicas' ? isScaled : isRelease || hasChecksums)),
  );
  const { name } = workload.ref;
  const earlier = (isRelease ? scope.log : []).find(
    (each) =>
      changesOwnWorkload(each, workload) &&
      each.kind === 'Template' &&
      each.operation === 'Updated' &&
      each.atMs < (changed?.atMs ?? 0) &&
      scope.isUnproven(each),
  );
  if (earlier && earlier.atMs < scope.suspected.fromMs - IN_A_ROW_MS)
    return { refusal: `${name} was never seen healthy with its previous template` };
  const doubts = [
    because(
      'PartialUndo',
      unknown.length > 0 &&
        `the checksum of a Secret or an unreadable ConfigMap of ${name} changed too: that is not restored, and may be the cause`,
    ),
    because(
      'SecurityControl',
      pathsOf(templates).some((path) => SECURITY.test(path)) &&
        `the security settings of ${name} go back too, which may loosen them`,
    ),
    because(
      'PartialUndo',
      scalings.length > 0 && !isScaled && `the changed replicas of ${name} stay`,
    ),
    because(
      'PartialUndo',
      earlier !== undefined && `an earlier change to the template of ${name} is undone too`,
    ),
  ];
  if (changed === undefined) return { ...rest, doubts };
  return {
    changed: {
      ...changed,
      keptPaths: kept,
      ...(hasChecksums && { checksums: restored }),
      ...(isScaled &&
        !scalings.some(matters) && { replicas: Number(scalings[0]?.fields[0]?.from) }),
    },
    doubts,
  };
};

/** Charts put their version into the labels of pods. */
export const changesAddress = (change: ObservedChange): boolean =>
  pathsOf([change]).some((path) => /\]\.ports$|metadata\.labels(?!.*(chart|version)$)/.test(path));

/** A route, policy or quota is never written. It may stay if it came with the deploy, and fits the previous pods too. */
const ofControl = (scope: Scope, change: ObservedChange): RevertDecision =>
  scope.isDeployed(change) &&
  !scope.isSuspect(change) &&
  !scope.changes.some((each) => (each.kind === 'Service' ? matters(each) : changesAddress(each)))
    ? {}
    : { refusal: `${nameOf(change)} changed with it, and Homeostat never writes that kind` };

const prunedBy = (
  scope: Scope,
  workload: WorkloadFacts,
  { kinds, checksums, atMs }: ChangedObject,
) =>
  (kinds.includes('Template') && !checksums ? scope.needs(workload).configMaps : []).flatMap(
    (name): RevertDecision[] => {
      const object = { kind: 'ConfigMap', namespace: workload.ref.namespace, name };
      const healthy = scope.context.versions.before(object, atMs);
      const isInUse = scope
        .podsOf(workload)
        .some((pod) => pod.facts.createdAtMs > atMs - 1_000 && configMapsOf([pod]).includes(name));
      if (healthy === undefined || isInUse) return [];
      const unseen = { manager: '', snapshot: undefined, keptPaths: [], readers: [] };
      return [
        { changed: { ...unseen, object, kinds: ['ConfigMap'], atMs, healthy, mayBePruned: true } },
      ];
    },
  );

export const decisionsIn = (scope: Scope): readonly RevertDecision[] => {
  const decisions = [...Map.groupBy(scope.changes, ({ object }) => keyOf(object)).values()].flatMap(
    (all) => {
      const workload = [...scope.workloads].find((each) =>
        all.some((one) => changesOwnWorkload(one, each)),
      );
      if (workload !== undefined) {
        const decision = ofWorkload(scope, workload, all);
        return [decision, ...(decision.changed ? prunedBy(scope, workload, decision.changed) : [])];
      }
      const own = all.filter(matters);
      const last = own.at(-1);
      if (last === undefined) return [];
      if (last.kind === 'ConfigMap') return ofConfigMap(scope, own);
      if (last.kind === 'Template')
        return {
          refusal: `the template is in ${nameOf(last)}, which a Rollout names as its \`workloadRef\``,
        };
      return last.kind === 'Service' ? restoring(scope, own) : ofControl(scope, last);
    },
  );
  // A ConfigMap may be logged, and also be needed by several templates.
  return decisions.filter(
    ({ changed }, index) =>
      !changed?.mayBePruned ||
      !decisions.some(
        ({ changed: other }, at) =>
          other &&
          keyOf(other.object) === keyOf(changed.object) &&
          (at < index || !other.mayBePruned),
      ),
  );
};
