// SPDX-License-Identifier: Apache-2.0
/**
 * Finds what has to go back together with a suspect change, so that the result is a state that has run before: the
 * suspect's deploy, the deploys before and after it that were never healthy, and the workloads that take part. An edit
 * by hand counts as a deploy of one change.
 *
 * A "suspect" is a change that the diagnosis blames for the fault. A change "reaches" a workload if it is made to the
 * workload, or to an object that the workload uses, such as a ConfigMap or a Service. A "twin" is a workload that the
 * same deploy has given the suspect's new image or changed variable.
 *
 * The constructor of `Scope` starts from the suspect, and adds deploys and workloads until nothing more is added.
 */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { protectingMark } from '../../../../base/domain/cluster/marks.ts';
import {
  isEdit,
  isHomeostatChange,
  isRestartOnly,
  type ObservedChange,
} from '../../../../base/domain/diagnosis/change.ts';
import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { WeighedChange } from '../../../../base/domain/diagnosis/changes/verdict.ts';
import {
  alone,
  changesSamePart,
  type Deploy,
  deploysIn,
  isDeployTool,
  isDuring,
  isSameDeployer,
} from '../../../../base/domain/diagnosis/deploy.ts';
import { type Likeness, likenessOf } from '../../../../base/domain/diagnosis/twins.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { oncePer } from '../../../../base/domain/runtime/once-per.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { healableIn } from '../../../../kubernetes/cache/targets.ts';
import { configMapsOf } from '../../../../kubernetes/objects/configuration.ts';
import { GIT_MANAGERS } from '../../../../kubernetes/objects/replica-owner.ts';
import { addressedBy, needsOf } from '../../diagnose/changes/addresses.ts';
import { ROUNDING_MS } from '../../execute/shared/deploy/timestamps.ts';
import type { ChangeContext } from '../../plan/remedy.ts';

/** A deploy that is this much older than the suspect is left alone, even if it never counted as healthy. */
export const IN_A_ROW_MS = 3_600_000;

/**
 * Whether a change has to go back with its deploy. A restart, an ordinary scaling or a new object can stay. A new
 * NetworkPolicy is the exception, because it suggests a quarantine.
 */
export const needsUndo = (change: ObservedChange): boolean =>
  (isEdit(change) || change.kind === 'NetworkPolicy') &&
  !isHomeostatChange(change) &&
  !isRestartOnly(change) &&
  !['Flag', 'Node'].includes(change.kind) &&
  (change.kind !== 'Replicas' || change.fields[0]?.to === '0');

/** Whether a change ends a scaling to zero. Its manager is ignored, since a write to `scale` may have none. */
const isScaledBack = ({ kind, fields }: ObservedChange): boolean =>
  kind === 'Replicas' && fields[0]?.from === '0';

export const isSameChange = (a: ObservedChange, b: ObservedChange): boolean =>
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

    // Start with the workloads at fault and their twins, and grow until the scope is complete.
    this.#sharing.add(first);
    this.workloads.add(first);
    // A twin that may not be written stays out, and the request names it. In scope, it would rule the revert out.
    const mayBeWritten = (workload: WorkloadFacts): boolean =>
      isTarget(this, workload) && protectingMark(workload) === null;
    for (const each of this.#otherWorkloads())
      if (this.isAtFault(each) || (this.likeness(each) && mayBeWritten(each)))
        this.workloads.add(each);
    while (this.#grow());
  }

  podsOf({ ref }: WorkloadFacts) {
    return this.context.state.podsOf(ref.uid);
  }

  isSuspect(change: ObservedChange): boolean {
    return this.suspects.some((each) => isSameChange(each.change, change));
  }

  /** Whether a change belongs to one of the deploys that are undone. */
  isDeployed(change: ObservedChange): boolean {
    return this.deploys.some(({ changes }) => changes.includes(change));
  }

  /** What a twin has in common with the suspect; `undefined` for any other workload. */
  likeness(workload: WorkloadFacts): Likeness | undefined {
    return this.suspected.changes
      .filter((each) => changesWorkload(each, workload))
      .map((each) => likenessOf(this.suspect.change, each))
      .find(Boolean);
  }

  /** Whether a twin has the same changed variable. Unlike a new image, that gives no reason to expect a slow start. */
  sharesVariable(): boolean {
    return [...this.workloads].some((each) => this.likeness(each) === 'Variable');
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

  /** Whether the revision from before the suspect has been deleted, so that no rollback leads to it. */
  lacksHistory(): boolean {
    const { ref, revisionHistoryLimit = Infinity } = this.first;
    // A workload without ReplicaSets, such as a StatefulSet, is assumed to keep its current revision and the allowed
    // history.
    const keptRevisions = this.context.state.replicaSetCount(ref.uid) || revisionHistoryLimit + 1;
    return (
      // Each template change from the suspect on has made a revision, so one more than that must have been kept.
      this.suspect.change.kind === 'Template' && keptRevisions <= this.#templatesSince().length
    );
  }

  /** Whether a restart followed a release from Git. A rollback would then undo only that restart. */
  isBehindRestart(): boolean {
    return (
      GIT_MANAGERS.has(this.suspect.change.manager) &&
      this.#templatesSince().some((each) => isRestartOnly(each) && !isHomeostatChange(each))
    );
  }

  /** The template changes of the first workload, from the suspect on. */
  #templatesSince(): readonly ObservedChange[] {
    return this.log.filter(
      (each) =>
        each.kind === 'Template' &&
        changesWorkload(each, this.first) &&
        each.atMs >= this.suspect.change.atMs,
    );
  }

  /**
   * The releases by hand that followed the suspect, if they have to join the revert. Usually they do not, because
   * `rollback` can go back past them. It cannot once the revision from before the suspect has been deleted.
   */
  #laterByHand(): readonly ObservedChange[] {
    return (this.lacksHistory() ? this.#templatesSince().slice(1) : []).filter(
      (each) => needsUndo(each) && each.manager !== '' && !isDeployTool(each.manager),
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
    const nearbyChanges = this.log.filter(
      (each) =>
        !isHomeostatChange(each) && (this.isDeployed(each) || isDuring(each, this.suspected)),
    );
    this.changes = nearbyChanges.filter((change) => {
      // A change of an undone deploy counts for any workload in scope. One that another tool made at the same moment
      // counts only for the workloads of `#sharing`.
      const candidates = this.isDeployed(change) ? this.workloads : this.#sharing;
      return [...candidates].some((workload) => this.uses(workload, change));
    });

    // Add the changed workloads that use a restored ConfigMap or Service, or that may be the cause.
    const shared = this.changes.filter(
      (each) => needsUndo(each) && ['ConfigMap', 'Service'].includes(each.kind),
    );
    for (const workload of this.#otherWorkloads()) {
      const isChanged = nearbyChanges.some(
        (each) =>
          changesWorkload(each, workload) ||
          (each.kind === 'ConfigMap' && this.reads(workload).includes(each.object.name)),
      );
      if (!isChanged) continue;
      if (shared.some((each) => this.uses(workload, each))) this.#sharing.add(workload);
      if (this.#sharing.has(workload) || this.#mayBeCause(workload)) this.workloads.add(workload);
    }

    // Add the earlier and later deploys that have to go back too.
    this.deploys = this.#series.filter(
      (each) => this.deploys.includes(each) || this.#alsoGoesBack(each),
    );
    return size() > before;
  }

  /**
   * Whether this is a callee that may have caused failing or slow requests. A callee that was deployed at the same
   * moment may respond differently, and show no fault itself.
   */
  #mayBeCause(workload: WorkloadFacts): boolean {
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
