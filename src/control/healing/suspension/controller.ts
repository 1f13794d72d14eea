// SPDX-License-Identifier: Apache-2.0
/**
 * Watches over the suspensions that rollbacks and reverts have made. All state is in the HealingActions, so a new leader continues
 * them, and they outlast their policy.
 *
 * ```
 *   Suspended --`suspendFor`--> Overdue, and the Incident is Escalated
 *       `---------------------------`--Git is fixed--> Resuming --the write--> Resumed
 * ```
 */
import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident } from '../../../api/incident.ts';
import type { Suspension, SuspensionStatus } from '../../../api/suspension.ts';
import type { Fact } from '../../../base/domain/actions/fact.ts';
import { collectionOf } from '../../../base/domain/cluster/workload-kinds.ts';
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import type { Task } from '../../../base/domain/runtime/tasks.ts';
import { isSameStatus } from '../../../kubernetes/client/write-status.ts';
import {
  actionIdOf,
  isOpen,
  isSuspending,
  isTakenBack,
  RECORDS,
  restoredAtMs,
} from '../../../kubernetes/objects/healing-action.ts';
import { parseHealingAction } from '../../../kubernetes/objects/parse-kinds.ts';
import { readObject } from '../../gather/reads.ts';
import { type BadTemplateAnswer, holdsBadTemplate } from '../../gitops/bad-template.ts';
import { asSuspended } from '../../gitops/read-release.ts';
import { holdOf, partsOf, placeOf, recordedHolds } from '../../gitops/suspension.ts';
import { isHandedOver, isSuspensionReason } from '../../incidents/status.ts';
import { IncidentWriter } from '../../incidents/writer.ts';
import type { HealingPorts } from '../ports.ts';
import { baselineTasks } from './baselines.ts';
import { afterAnswer, isOverdue, lossOf, type SuspensionFacts, withoutPurpose } from './decide.ts';
import type { SuspensionScope } from './holds.ts';
import { reportOrphans } from './orphans.ts';
import { recordSuspension, resume, resumeFailure } from './resume.ts';

const INTERVAL_MS = 5_000;
const ORPHANS_INTERVAL_MS = 300_000;

/** A fix in Git need not wait for the verification, but it must not race with a write to the workload. */
const isWritten = (record: HealingAction): boolean =>
  !isOpen(record) ||
  record.spec.intents.slice(record.status?.doneAt?.length).every(({ verb }) => verb === 'evict');

const objectIn = (fact: Fact<unknown>): unknown => (fact.kind === 'known' ? fact.value : undefined);

/** A suspension that its parent has undone has healed nothing, so its Incident ends only with the symptoms. */
const reportsFor = (reason: SuspensionStatus['reason']) =>
  reason === 'RestoredByParent'
    ? ({ late: reason, ended: { state: 'Escalated' } } as const)
    : ({ late: 'SuspensionOverdue', ended: { state: 'Resolved', outcome: 'Healed' } } as const);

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

  /** Lists what is due. Without a suspension or a listed Application, it sends no request. */
  tasks(): readonly Task[] {
    const { clock, state } = this.#ports;
    const nowMs = clock.monoMs();
    if (nowMs < this.#dueAtMs) return [];
    this.#dueAtMs = nowMs + INTERVAL_MS;
    const watching = state.actions().flatMap((record): Task[] => {
      const { metadata, spec } = record;
      const { suspension } = spec;
      if (suspension === undefined) return [];
      const run = async (): Promise<void> => {
        await this.#reportOnIncident(record);
        if (isSuspending(record) && isWritten(record)) await this.#reconcile(record, suspension);
      };
      return [{ namespace: metadata.namespace, run }];
    });
    const tasks = [...watching, ...baselineTasks(this.#ports)];
    if (nowMs < this.#orphansDueAtMs) return tasks;
    this.#orphansDueAtMs = nowMs + ORPHANS_INTERVAL_MS;
    return [...tasks, { namespace: '', run: () => reportOrphans(this.#ports, this.#scope) }];
  }

  #incidentOf({ metadata, spec }: HealingAction): Incident | undefined {
    return this.#ports.state
      .incidents(metadata.namespace)
      .find((each) => each.metadata.name === spec.incidentRef.name);
  }

  /** Escalates the Incident, and resolves it again. Until then the root cause controller reports on it. */
  async #reportOnIncident(record: HealingAction): Promise<void> {
    const { state, message, error, reason } = record.status?.suspension ?? {};
    const incident = state === undefined || isOpen(record) ? undefined : this.#incidentOf(record);
    if (incident?.status === undefined) return;
    const isOurs = isSuspensionReason(incident.status.reason);
    const isLate =
      state === 'Overdue' || (error !== undefined && isOverdue(record, this.#ports.clock.wallMs()));
    const { late, ended } = reportsFor(reason);
    if (isLate && (isOurs || !isHandedOver(incident.status)))
      await this.#incidents.report(incident, {
        state: 'Escalated',
        reason: late,
        message: error ?? message,
      });
    if (state === 'Resumed' && isOurs)
      await this.#incidents.report(incident, { ...ended, reason: 'Resumed', message });
  }

  async #askGit(record: HealingAction, isLost: boolean): Promise<BadTemplateAnswer> {
    const { source: release, gitBaseline: baseline } = this.#incidentOf(record)?.status ?? {};
    if (release === undefined)
      return { answer: 'Unknown', message: 'the Incident with the bad revision was deleted' };
    const workload = { ...record.spec.workload, namespace: record.metadata.namespace };
    // Once the sync is on again, being in sync may mean that the bad release is back.
    const goodSinceMs = isLost ? null : restoredAtMs(record);
    return holdsBadTemplate(
      this.#ports,
      { ...asSuspended(release), baseline },
      workload,
      goodSinceMs,
    );
  }

  async #reconcile(record: HealingAction, suspension: Suspension): Promise<void> {
    const ports = this.#ports;
    const { kind, name } = record.spec.workload;
    const { namespace } = record.metadata;
    // Read before Git is asked: if an Application fetches another revision meanwhile, the write conflicts.
    const hold = holdOf(record, suspension);
    const objects = await Promise.all(
      partsOf(hold).map(({ object }) => readObject(ports, placeOf(object))),
    );
    const workload = await readObject(ports, { ...collectionOf(kind), namespace, name });
    const read = { objects: objects.map(objectIn), workload: objectIn(workload) };
    const baseline = this.#incidentOf(record)?.status?.gitBaseline;
    const facts = {
      record,
      suspension,
      baseline,
      ...read,
      isTakenBack: isTakenBack(record, ports.state.actions(namespace)),
      isJoined: recordedHolds(this.#sharing(record)).length > 0,
      nowMs: ports.clock.wallMs(),
    };
    const before = record.status?.suspension;
    const unread = objects.find((each) => each.kind === 'unknown');
    if (unread !== undefined) {
      await this.#store(
        record,
        before?.state === 'Resuming'
          ? { ...before, error: resumeFailure(hold, unread.missing) }
          : afterAnswer(facts, { answer: 'Unknown', message: unread.missing }),
      );
      return;
    }
    const next =
      withoutPurpose(facts) ??
      afterAnswer(facts, await this.#askGit(record, lossOf(facts) !== null));
    if (next.state === 'Resuming') await this.#resume(facts, next);
    else await this.#store(record, next);
  }

  /** The other HealingActions that are planned to suspend the same Application under a parent, or do so. */
  #sharing({ metadata, spec: { suspension } }: HealingAction): readonly HealingAction[] {
    return (suspension?.parent ? this.#ports.state.actions() : []).filter(
      (each) =>
        each.metadata.uid !== metadata.uid &&
        each.spec.suspension?.object.uid === suspension?.object.uid &&
        (isOpen(each) || isSuspending(each)),
    );
  }

  /** Reads live, after this one is Resuming: from the cache, two that end together could each leave it to the other. `null`: unknown. */
  async #isJoined(record: HealingAction): Promise<boolean | null> {
    const reads = await Promise.all(
      this.#sharing(record).map(({ metadata: { namespace, name } }) =>
        readObject(this.#ports, { ...RECORDS, namespace, name }),
      ),
    );
    if (reads.some(({ kind }) => kind === 'unknown')) return null;
    return (
      recordedHolds(reads.flatMap((each) => parseHealingAction(objectIn(each)) ?? [])).length > 0
    );
  }

  async #resume(
    { record, suspension, objects }: SuspensionFacts,
    { error: _, ...next }: SuspensionStatus,
  ): Promise<void> {
    const before = record.status?.suspension;
    const error = before?.error;
    const stored = await this.#store(record, { ...next, ...(error && { error }) });
    const isJoined = stored && (await this.#isJoined(record));
    if (stored === null || isJoined === null) return;
    const hold = { ...holdOf(record, suspension), isJoined };
    for (const [at, part] of partsOf(hold).entries()) {
      const reply = await resume(this.#ports, part, objects[at]);
      if (reply.kind === 'refused' && reply.status !== 409)
        await this.#store(stored, { ...next, error: resumeFailure(hold, reply.message) });
      if (reply.kind !== 'ok') return;
    }
    // A sync of the parent that began before this write applies the field as it was then, so look once more.
    if (suspension.parent?.kind === 'Application' && before?.state !== 'Resuming') return;
    await this.#store(stored, { ...next, state: 'Resumed' });
  }

  async #store(record: HealingAction, next: SuspensionStatus): Promise<HealingAction | null> {
    const before = record.status?.suspension;
    if (isSameStatus(before, next)) return record;
    const stored = await recordSuspension(this.#ports, record, next);
    if (stored === null || before?.state === next.state || next.state === 'Resuming') return stored;
    const { namespace, name } = record.metadata;
    const detail = next.message;
    this.#ports.log.info('a suspension has changed', { entity: `${namespace}/${name}`, detail });
    this.#ports.events.emit({
      type: next.state === 'Overdue' ? 'Warning' : 'Normal',
      reason: 'SuspensionChanged',
      action: actionIdOf(record),
      note: detail.slice(0, 1024),
      regarding: { ...record.spec.workload, namespace },
    });
    return stored;
  }
}
