// SPDX-License-Identifier: Apache-2.0
/**
 * Finds what has to go back together with a suspect change, so that the result is a state that has run before: the
 * suspect's revision, and those before and after it that were never healthy. An edit by hand is a revision of one
 * change.
 *
 * All of a revision goes back, sound parts included, for each workload that takes part in the fault or shares something
 * that changed. A change "reaches" a workload if it is made to the workload, or to an object that the workload uses.
 *
 * The constructor of `Scope` starts from the suspect, and adds deploys and workloads until nothing more is added.
 */

import type { WorkloadFacts } from '../../../../../base/domain/actions/healing.ts';
import type { ChangedObject } from '../../../../../base/domain/actions/revert.ts';
import type { WorkloadRef } from '../../../../../base/domain/cluster/entity.ts';
import { protectingMark } from '../../../../../base/domain/cluster/marks.ts';
import {
  isEdit,
  isHomeostatChange,
  isMetadataOnly,
  isRestartOnly,
  type ObservedChange,
} from '../../../../../base/domain/diagnosis/change.ts';
import { AFTER_MS } from '../../../../../base/domain/diagnosis/changes/timing.ts';
import type { WeighedChange } from '../../../../../base/domain/diagnosis/changes/verdict.ts';
import {
  alone,
  changesSamePart,
  type Deploy,
  deploysIn,
  isDeployTool,
  isDuring,
  isSameDeployer,
} from '../../../../../base/domain/diagnosis/deploy.ts';
import { areAlike } from '../../../../../base/domain/diagnosis/twins.ts';
import {
  beganAtMs,
  type Evidence,
  subjectKey,
} from '../../../../../base/domain/evidence/evidence.ts';
import { oncePer } from '../../../../../base/domain/runtime/once-per.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { healableIn } from '../../../../../kubernetes/cache/targets.ts';
import { configMapsOf } from '../../../../../kubernetes/objects/configuration.ts';
import { GIT_MANAGERS } from '../../../../../kubernetes/objects/replica-owner.ts';
import { addressedBy, needsOf } from '../../../diagnose/changes/addresses.ts';
import type { ChangeContext } from '../../../plan/remedy.ts';
import { ROUNDING_MS } from '../timestamps.ts';
import { isFixed } from './adapters.ts';

/** A deploy that is this much older than the suspect is left alone, even if it never counted as healthy. */
export const IN_A_ROW_MS = 3_600_000;

const isSetting = ({ kind }: ObservedChange): boolean =>
  kind === 'Settings' || kind === 'Autoscaler';

/** Whether a change only updates the labels or annotations that a tool keeps for its own records. */
const isBookkeeping = (change: ObservedChange): boolean =>
  isSetting(change) &&
  change.fields.length > 0 &&
  change.fields.every(
    ({ path }) => path.startsWith('metadata.') && isFixed(change.object.kind, path),
  );

/**
 * Whether a change has to go back with its deploy. A restart, an ordinary scaling or a new object can stay. A new
 * NetworkPolicy is the exception, because it suggests a quarantine.
 */
export const needsUndo = (change: ObservedChange): boolean =>
  (isEdit(change) || change.kind === 'NetworkPolicy') &&
  !isHomeostatChange(change) &&
  !isRestartOnly(change) &&
  !isBookkeeping(change) &&
  !['Flag', 'Node'].includes(change.kind) &&
  (change.kind !== 'Replicas' || change.fields[0]?.to === '0');

const isRelease = (change: ObservedChange): boolean =>
  change.kind === 'Template' && change.operation === 'Updated' && needsUndo(change);

/** Whether a change ends a scaling to zero. Its manager is ignored, since a write to `scale` may have none. */
const isScaledBack = ({ kind, fields }: ObservedChange): boolean =>
  kind === 'Replicas' && fields[0]?.from === '0';

const isSameChange = (a: ObservedChange, b: ObservedChange): boolean =>
  a.atMs === b.atMs && changesSamePart(a, b);

export const changesWorkload = (
  { object }: Pick<ObservedChange, 'object'>,
  { ref }: WorkloadFacts,
): boolean => keyOf(object) === keyOf(ref);

export const hasNewImage = ({ fields }: ObservedChange): boolean =>
  fields.some(({ path }) => path.endsWith('].image'));

/** Whether a symptom consists of failed or slow requests. */
export const showsInRequests = ({ detector, classification }: Evidence): boolean =>
  detector === 'RolloutRegression'
    ? ['errors', 'slow'].includes(classification)
    : ['ErrorRate', 'Latency'].includes(detector);

export const isTarget = ({ context }: Scope, { ref }: WorkloadFacts): boolean =>
  healableIn(context.targets).some((each) => each.ref.uid === ref.uid);

export class Scope {
  readonly context: ChangeContext;
  /** The suspect that the scope starts from. */
  readonly suspect: WeighedChange;
  /** All suspects of the Incident, including `suspect`. */
  readonly suspects: readonly WeighedChange[];
  /** The workload that the suspect reaches. */
  readonly first: WorkloadFacts;
  /** All changes of the namespace. */
  readonly log: readonly ObservedChange[];
  /** The earliest deploy that contains a suspect. "Earlier" and "later" deploys are relative to this one. */
  readonly suspected: Deploy;
  /** The deploys that are undone, the oldest first. */
  deploys: readonly Deploy[];
  /** The changes that reach the workloads in scope, restarts and scalings among them, the oldest first. */
  changes: readonly ObservedChange[] = [];
  readonly workloads = new Set<WorkloadFacts>();
  /**
   * The first workload, and those that share a changed ConfigMap or Service. For these, what another tool changed at
   * the same moment goes back too: a pipeline may run `apply`, then `set image`.
   */
  readonly #sharing = new Set<WorkloadFacts>();
  /** The deploys that may join the scope: those of the suspect's deployer, and later releases by hand. */
  readonly #series: readonly Deploy[];
  /** The changes that reach a workload. */
  readonly reaching = oncePer(({ ref }: WorkloadFacts) => this.context.state.changes.of(ref, 0));
  /** The ConfigMaps that a workload's pods read now. */
  readonly reads = oncePer((workload: WorkloadFacts) => configMapsOf(this.podsOf(workload)));
  /** The ConfigMaps and hosts that a workload needed before the suspected deploy. */
  readonly needs = oncePer(({ ref }: WorkloadFacts) =>
    needsOf(this.context.versions, ref, this.suspected.fromMs),
  );

  constructor(
    context: ChangeContext,
    suspect: WeighedChange,
    suspects: readonly WeighedChange[],
    first: WorkloadFacts,
  ) {
    this.context = context;
    this.suspect = suspect;
    this.suspects = suspects;
    this.first = first;
    this.log = context.state.changes.in(first.ref.namespace, 0).toSorted((a, b) => a.atMs - b.atMs);

    // Find the suspect's deploy. A change that belongs to no known deploy forms a deploy by itself.
    const allDeploys = deploysIn(this.log, context.versions);
    const { manager, atMs, earliestMs = atMs } = suspect.change;
    const changes = this.log.filter((each) => isSameChange(each, suspect.change));
    const knownDeploy = allDeploys.find((each) =>
      each.changes.some((one) => changes.includes(one)),
    );
    const suspectDeploy = knownDeploy ?? { manager, fromMs: earliestMs, toMs: atMs, changes };

    // Of the deploys that may join, start with those that contain a suspect.
    const bySameDeployer = knownDeploy
      ? allDeploys.filter((each) => isSameDeployer(each, knownDeploy))
      : [suspectDeploy];
    this.#series = [...bySameDeployer, ...this.#laterByHand().map(alone)].sort(
      (a, b) => a.fromMs - b.fromMs,
    );
    this.deploys = this.#series.filter((each) => each.changes.some((one) => this.isSuspect(one)));
    this.suspected = this.deploys[0] ?? suspectDeploy;

    this.#sharing.add(first);
    this.workloads.add(first);
    while (this.#grow());
  }

  podsOf({ ref }: WorkloadFacts) {
    return this.context.state.podsOf(ref.uid);
  }

  isSuspect(change: ObservedChange): boolean {
    return this.suspects.some((each) => isSameChange(each.change, change));
  }

  has(change: ObservedChange): boolean {
    return this.changes.some((each) => isSameChange(each, change));
  }

  /** Whether the revision has given a workload another pod template. */
  releases({ uid }: WorkloadRef): boolean {
    const workload = [...this.workloads].find(({ ref }) => ref.uid === uid);
    return this.changes.some((each) => workload && isRelease(each) && this.uses(workload, each));
  }

  /**
   * Whether the template of the first workload is all that goes back.
   * @param objects what patches would restore, which adds replicas, pruned ConfigMaps and checksums that have to stay
   */
  isOneTemplate(objects: readonly ChangedObject[] = []): boolean {
    const edits = this.changes.filter((each) => this.mayMatter(each));
    return (
      edits.length > 0 &&
      // Under Git, the history goes back by one release only.
      (edits.length === 1 || !edits.some(({ manager }) => GIT_MANAGERS.has(manager))) &&
      edits.every((each) => isRelease(each) && this.uses(this.first, each)) &&
      objects.every(
        ({ kinds, keptPaths, mayBePruned }) =>
          !kinds.includes('Replicas') && keptPaths.length === 0 && !mayBePruned,
      )
    );
  }

  /** Whether a change is more than a new revision number, or the commit or date that a chart puts on every object. */
  mayMatter(change: ObservedChange): boolean {
    const isRelabeled =
      change.mayBeUnchanged || (change.kind !== 'Template' && isMetadataOnly(change));
    return (
      needsUndo(change) && change.kind !== 'Release' && (!isRelabeled || this.isSuspect(change))
    );
  }

  /** Whether the revision has edited something that the pods of the first workload read. */
  changesSettings(): boolean {
    return this.changes.some(
      (each) =>
        ['ConfigMap', 'Secret'].includes(each.kind) &&
        needsUndo(each) &&
        this.reaching(this.first).some((one) => isSameChange(one, each)),
    );
  }

  /** All changes of the undone deploys, whichever workload they reach. */
  get deployed(): readonly ObservedChange[] {
    return this.deploys.flatMap(({ changes }) => changes);
  }

  /** Whether a change belongs to one of the deploys that are undone. */
  isDeployed(change: ObservedChange): boolean {
    return this.deploys.some(({ changes }) => changes.includes(change));
  }

  /** Whether the revision has given a workload the suspect's new image or changed variable. */
  isChangedAlike(workload: WorkloadFacts): boolean {
    return this.suspected.changes.some(
      (each) => changesWorkload(each, workload) && areAlike(this.suspect.change, each),
    );
  }

  /** Whether a workload has a symptom, is reached by a suspect change, or is named by the diagnosis. */
  isAtFault({ ref }: WorkloadFacts): boolean {
    const { symptoms, weighed } = this.context;
    return (
      symptoms.some((each) => subjectKey(each) === ref.uid) ||
      [...this.suspects, ...weighed.filter(({ role }) => role === 'cause')].some(
        ({ workload }) => keyOf(workload) === keyOf(ref),
      )
    );
  }

  /** Whether a change reaches a workload now, or would once the workload is back at its previous version. */
  uses(workload: WorkloadFacts, change: ObservedChange): boolean {
    if (this.reaching(workload).some((each) => isSameChange(each, change))) return true;
    const { name } = change.object;
    if (change.kind === 'Service')
      return this.isDeployed(change) && this.needs(workload).hosts.has(name);
    return (
      change.kind === 'ConfigMap' &&
      !this.reads(workload).includes(name) &&
      this.needs(workload).configMaps.includes(name)
    );
  }

  /**
   * Whether a change came after the object's last healthy version from before the suspected deploy, and has not been
   * undone. False if no healthy version is known, or if the change is of a kind that can stay.
   */
  isUnproven(change: ObservedChange): boolean {
    const healthy = this.context.versions.before(change.object, this.suspected.fromMs);
    if (!needsUndo(change) || healthy === undefined) return false;
    const followsHealthy = change.atMs > (healthy.againMs ?? healthy.sinceMs) + ROUNDING_MS;
    const undoesChange = (each: ObservedChange): boolean =>
      (isHomeostatChange(each) || isScaledBack(each)) &&
      changesSamePart(each, change) &&
      each.atMs > change.atMs;
    return followsHealthy && !this.log.some(undoesChange);
  }

  /** The releases of the first workload that were made by hand after the suspect. */
  #laterByHand(): readonly ObservedChange[] {
    return this.log.filter(
      (each) =>
        isRelease(each) &&
        changesWorkload(each, this.first) &&
        each.atMs > this.suspect.change.atMs &&
        each.manager !== '' &&
        !isDeployTool(each.manager) &&
        !each.isUndo,
    );
  }

  #otherWorkloads(): readonly WorkloadFacts[] {
    const { state } = this.context;
    return state
      .workloads(this.first.ref.namespace)
      .filter(({ ref }) => ref.uid !== this.first.ref.uid);
  }

  /**
   * Recomputes `changes`, and adds the workloads and deploys that the present scope draws in. Returns whether it has
   * added any, in which case these may draw in more.
   */
  #grow(): boolean {
    const size = (): number => this.deploys.length + this.workloads.size + this.#sharing.size;
    const before = size();

    // Collect the changes that reach a workload in scope.
    // A controller that has changed a setting in response to the deploy will respond to the undo too.
    const isAlongside = (change: ObservedChange): boolean =>
      isDuring(change, this.suspected) && (!isSetting(change) || this.isSuspect(change));
    const nearbyChanges = this.log.filter(
      (each) =>
        !isHomeostatChange(each) &&
        !isBookkeeping(each) &&
        (!each.mayBeUnchanged || this.isSuspect(each)) &&
        (this.isDeployed(each) || isAlongside(each)),
    );
    this.changes = nearbyChanges.filter((change) => {
      // A change of an undone deploy counts for any workload in scope. One that another tool made at the same moment
      // counts only for the workloads of `#sharing`.
      const candidates = this.isDeployed(change) ? this.workloads : this.#sharing;
      return [...candidates].some((workload) => this.uses(workload, change));
    });

    // Add the workloads that use a changed object of the scope, or take part in the fault.
    const shared = this.changes.filter(
      (each) => needsUndo(each) && ['ConfigMap', 'Secret', 'Service'].includes(each.kind),
    );
    for (const workload of this.#otherWorkloads()) {
      const isChanged = nearbyChanges.some(
        (each) =>
          changesWorkload(each, workload) ||
          (each.kind === 'ConfigMap' && this.reads(workload).includes(each.object.name)),
      );
      if (isChanged && shared.some((each) => this.uses(workload, each)))
        this.#sharing.add(workload);
      const mayTakePart = isChanged && this.#mayTakePart(workload);
      if (this.#sharing.has(workload) || this.isAtFault(workload) || mayTakePart)
        this.workloads.add(workload);
    }

    // Add the earlier and later deploys that have to go back too.
    this.deploys = this.#series.filter(
      (each) => this.deploys.includes(each) || this.#alsoGoesBack(each),
    );
    return size() > before;
  }

  /**
   * Whether a changed workload may take part in the fault, although it shows no symptom: a worker with the same image
   * has no requests, and a callee may respond differently.
   */
  #mayTakePart(workload: WorkloadFacts): boolean {
    // One that may not be written stays out, and the request names it. In scope, it would rule the undo out.
    if (this.isChangedAlike(workload))
      return isTarget(this, workload) && protectingMark(workload) === null;
    const { state, weighed } = this.context;
    if (!this.context.symptoms.some(showsInRequests) || this.suspect.change.kind === 'Service')
      return false;
    const [pod] = this.podsOf(workload);
    const deploysNewImage = (change: ObservedChange): boolean =>
      changesWorkload(change, workload) && hasNewImage(change) && this.isDeployed(change);
    // A database is not downgraded on a guess.
    if (pod?.facts.writableVolume && this.log.some(deploysNewImage)) return false;
    return (
      weighed.some((each) => each.role === 'callee' && each.workload.uid === workload.ref.uid) ||
      addressedBy(state, workload.ref.namespace, this.needs(this.first))(workload.ref.uid)
    );
  }

  /**
   * Whether another deploy of the series goes back too: a later deploy if it changes a workload at fault, and an
   * earlier deploy if it is recent and was never healthy.
   */
  #alsoGoesBack({ fromMs, changes }: Deploy): boolean {
    const members = [...this.workloads];
    if (fromMs >= this.suspected.fromMs)
      return changes.some(
        (change) =>
          needsUndo(change) &&
          members.some((each) => this.isAtFault(each) && this.uses(each, change)),
      );
    const usedChanges = changes.filter((change) => members.some((each) => this.uses(each, change)));
    // If a ConfigMap goes back anyway, `changed-objects.ts` decides on its earlier edits key by key. That is enough
    // only if the earlier deploy changed nothing but ConfigMaps: a new image may be recorded as healthy a moment
    // before its settings, and must not stay without them.
    const isDecidedByKey = (change: ObservedChange): boolean =>
      usedChanges.every((each) => each.kind === 'ConfigMap' || !needsUndo(each)) &&
      this.changes.some((each) => changesSamePart(each, change));
    return (
      fromMs >= this.suspected.fromMs - IN_A_ROW_MS &&
      usedChanges.some((each) => !isDecidedByKey(each) && this.isUnproven(each)) &&
      !this.#mayStay(usedChanges)
    );
  }

  /**
   * Whether an earlier deploy can stay, given its changes. It must have worked: its objects served, and no symptom
   * began before the suspected deploy. And the revert must not restore a part that it changed too, since that part
   * would go back to before the earlier deploy, and leave only half of it.
   */
  #mayStay(changes: readonly ObservedChange[]): boolean {
    const { versions, symptoms } = this.context;
    const { fromMs } = this.suspected;
    const hasWorked =
      symptoms.every((each) => beganAtMs(each) >= fromMs - AFTER_MS.clocks) &&
      changes.filter(needsUndo).every((each) => versions.hasServed(each, fromMs));
    const undoesSamePart = (undone: ObservedChange): boolean =>
      needsUndo(undone) && changes.some((earlier) => changesSamePart(undone, earlier));
    return hasWorked && !this.changes.some(undoesSamePart);
  }
}
