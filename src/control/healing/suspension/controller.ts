// SPDX-License-Identifier: Apache-2.0
/**
 * Ends the suspensions that rollbacks and reverts have made. A suspension keeps Flux or Argo CD from deploying the bad
 * release again, until Git is fixed. The leader's loop (`operator/manager/loop.ts`) runs the tasks of this controller:
 * each reads the suspended objects and Git, lets `decide.ts` choose the next state, and resumes or escalates. All state
 * is in the HealingActions, so a new leader continues a suspension, and it outlasts its policy.
 *
 * A hold is one HealingAction's share in a suspension: several can suspend the same Application. A parent is what
 * manages that Application, and may switch its sync back on.
 *
 * ```
 *   Suspended --`suspendFor`--> Overdue, and the Incident is Escalated
 *       `---------------------------`--Git is fixed--> Resuming --the write--> Resumed
 * ```
 */
import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident } from '../../../api/incident.ts';
import type { Suspension, SuspensionStatus } from '../../../api/suspension.ts';
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import type { Task } from '../../../base/domain/runtime/tasks.ts';
import { isSameStatus } from '../../../kubernetes/client/write-status.ts';
import {
  actionIdOf,
  isOpen,
  isSuspending,
  isTakenBack,
  RECORDS,
} from '../../../kubernetes/objects/healing-action.ts';
import { parseHealingAction } from '../../../kubernetes/objects/parse-kinds.ts';
import { readObject } from '../../gather/reads.ts';
import { holdOf, partsOf, recordedHolds } from '../../gitops/suspension.ts';
import { isHandedOver, isSuspensionReason } from '../../incidents/status.ts';
import { IncidentWriter } from '../../incidents/writer.ts';
import type { HealingPorts } from '../ports.ts';
import { baselineTasks } from './baselines.ts';
import { isOverdue, type SuspensionFacts } from './decide.ts';
import { evaluateSuspension, objectIn } from './evaluate.ts';
import type { SuspensionScope } from './holds.ts';
import { reportOrphans } from './orphans.ts';
import { recordSuspension, resume, resumeFailure } from './resume.ts';

const INTERVAL_MS = 5_000;
const ORPHANS_INTERVAL_MS = 300_000;
const MAX_NOTE_LENGTH = 1024;

/**
 * Returns whether an action has finished its writes, apart from evictions. A resume must not race with those writes,
 * but need not wait until the action is verified. `doneAt` has an entry for each write that is done, so the slice is
 * the remaining ones.
 */
const hasFinishedWriting = (action: HealingAction): boolean =>
  !isOpen(action) ||
  action.spec.intents.slice(action.status?.doneAt?.length).every(({ verb }) => verb === 'evict');

/**
 * What the Incident reports when a suspension is late, and when it has ended. A suspension that a parent has undone has
 * healed nothing, so its Incident is resolved only when the symptoms end.
 */
const reportsFor = (reason: SuspensionStatus['reason']) =>
  reason === 'RestoredByParent'
    ? ({ lateReason: reason, ended: { state: 'Escalated' } } as const)
    : ({
        lateReason: 'SuspensionOverdue',
        ended: { state: 'Resolved', outcome: 'Healed' },
      } as const);

export class SuspensionController {
  readonly #ports: HealingPorts;
  readonly #scope: SuspensionScope;
  readonly #incidents: IncidentWriter;
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  #orphansDueAtMs: MonoMs;

  constructor(ports: HealingPorts, scope: SuspensionScope) {
    this.#ports = ports;
    this.#scope = scope;
    this.#incidents = new IncidentWriter(ports);
    this.#orphansDueAtMs = ports.clock.monoMs() + ORPHANS_INTERVAL_MS;
  }

  /**
   * Lists what is due, and schedules the next time, so a second call right away returns nothing. Without a suspension
   * or a listed Application, the tasks send no request.
   */
  tasks(): readonly Task[] {
    const { clock, state } = this.#ports;
    const nowMs = clock.monoMs();
    if (nowMs < this.#dueAtMs) return [];
    this.#dueAtMs = nowMs + INTERVAL_MS;
    const suspensionTasks = state.actions().flatMap((action): Task[] => {
      const { metadata, spec } = action;
      const { suspension } = spec;
      if (suspension === undefined) return [];
      const run = async (): Promise<void> => {
        await this.#reportOnIncident(action);
        if (isSuspending(action) && hasFinishedWriting(action))
          await this.#reconcile(action, suspension);
      };
      return [{ namespace: metadata.namespace, run }];
    });
    const tasks = [...suspensionTasks, ...baselineTasks(this.#ports)];
    if (nowMs < this.#orphansDueAtMs) return tasks;
    this.#orphansDueAtMs = nowMs + ORPHANS_INTERVAL_MS;
    return [...tasks, { namespace: '', run: () => reportOrphans(this.#ports, this.#scope) }];
  }

  #incidentOf({ metadata, spec }: HealingAction): Incident | undefined {
    return this.#ports.state
      .incidents(metadata.namespace)
      .find((each) => each.metadata.name === spec.incidentRef.name);
  }

  /**
   * Escalates the Incident of a late suspension, and ends that escalation on resume. The root cause controller
   * reports all else.
   */
  async #reportOnIncident(action: HealingAction): Promise<void> {
    const { state, message, error, reason } = action.status?.suspension ?? {};
    // There is nothing to report before the suspension has a state, or while its action is still running.
    const incident = state === undefined || isOpen(action) ? undefined : this.#incidentOf(action);
    if (incident?.status === undefined) return;
    const isEscalatedHere = isSuspensionReason(incident.status.reason);
    // A resume that keeps failing has the state Resuming and an `error`, and is late after the same deadline.
    const isLate =
      state === 'Overdue' || (error !== undefined && isOverdue(action, this.#ports.clock.wallMs()));
    const { lateReason, ended } = reportsFor(reason);
    // An Incident that was handed over to a user for another reason keeps that reason.
    if (isLate && (isEscalatedHere || !isHandedOver(incident.status)))
      await this.#incidents.report(incident, {
        state: 'Escalated',
        reason: lateReason,
        message: error ?? message,
      });
    if (state === 'Resumed' && isEscalatedHere)
      await this.#incidents.report(incident, { ...ended, reason: 'Resumed', message });
  }

  /** Decides the next state, and stores it or resumes the sync. */
  async #reconcile(action: HealingAction, suspension: Suspension): Promise<void> {
    const { facts, next, mayResume } = await evaluateSuspension(this.#ports, {
      record: action,
      suspension,
      incident: this.#incidentOf(action),
      isTakenBack: isTakenBack(action, this.#ports.state.actions(action.metadata.namespace)),
      isJoined: recordedHolds(this.#sharing(action)).length > 0,
    });
    if (mayResume) await this.#resume(facts, next);
    else await this.#store(action, next);
  }

  /** For an Application with a parent, lists the other HealingActions that suspend it or are about to. */
  #sharing({ metadata, spec: { suspension } }: HealingAction): readonly HealingAction[] {
    return (suspension?.parent ? this.#ports.state.actions() : []).filter(
      (each) =>
        each.metadata.uid !== metadata.uid &&
        each.spec.suspension?.object.uid === suspension?.object.uid &&
        (isOpen(each) || isSuspending(each)),
    );
  }

  /**
   * Returns whether another HealingAction still suspends the Application; `null` if that is unknown. It reads live, after
   * this action is stored as Resuming. With the cache, two that end together could each leave the resume to the other.
   */
  async #isJoined(action: HealingAction): Promise<boolean | null> {
    const reads = await Promise.all(
      this.#sharing(action).map(({ metadata: { namespace, name } }) =>
        readObject(this.#ports, { ...RECORDS, namespace, name }),
      ),
    );
    if (reads.some(({ kind }) => kind === 'unknown')) return null;
    const others = reads.flatMap((each) => parseHealingAction(objectIn(each)) ?? []);
    return recordedHolds(others).length > 0;
  }

  /**
   * Resumes each suspended object, and then stores Resumed. It stores Resuming before it writes, so that a new leader
   * can finish. Every early exit leaves the rest to the next task.
   */
  async #resume(
    { record: action, suspension, objects }: SuspensionFacts,
    { error: _, ...next }: SuspensionStatus,
  ): Promise<void> {
    const before = action.status?.suspension;
    // The error of the last attempt stays visible during this one. `next` is stripped of it, so that Resumed has none.
    const error = before?.error;
    const stored = await this.#store(action, { ...next, ...(error && { error }) });
    if (stored === null) return;
    const isJoined = await this.#isJoined(action);
    if (isJoined === null) return;
    const hold = { ...holdOf(action, suspension), isJoined };
    for (const [index, part] of partsOf(hold).entries()) {
      const reply = await resume(this.#ports, part, objects[index]);
      // A conflict (409) only means that the object has changed since it was read, so it is retried without an error.
      if (reply.kind === 'refused' && reply.status !== 409)
        await this.#store(stored, { ...next, error: resumeFailure(hold, reply.message) });
      if (reply.kind !== 'ok') return;
    }
    // A sync of the parent that began before this write may suspend the Application again, so the next task checks
    // once more.
    const isFirstAttempt = before?.state !== 'Resuming';
    if (suspension.parent?.kind === 'Application' && isFirstAttempt) return;
    await this.#store(stored, { ...next, state: 'Resumed' });
  }

  /**
   * Stores the status, and emits an Event for a new state other than Resuming, which is only a step to Resumed. Returns
   * the stored action; `null` if the write failed.
   */
  async #store(action: HealingAction, next: SuspensionStatus): Promise<HealingAction | null> {
    const before = action.status?.suspension;
    if (isSameStatus(before, next)) return action;
    const stored = await recordSuspension(this.#ports, action, next);
    if (stored === null || before?.state === next.state || next.state === 'Resuming') return stored;
    const { namespace, name } = action.metadata;
    const detail = next.message;
    this.#ports.log.info('a suspension has changed', { entity: `${namespace}/${name}`, detail });
    this.#ports.events.emit({
      type: next.state === 'Overdue' ? 'Warning' : 'Normal',
      reason: 'SuspensionChanged',
      action: actionIdOf(action),
      note: detail.slice(0, MAX_NOTE_LENGTH),
      regarding: { ...action.spec.workload, namespace },
    });
    return stored;
  }
}
