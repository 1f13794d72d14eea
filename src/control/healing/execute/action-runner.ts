// SPDX-License-Identifier: Apache-2.0
import type { HealingAction } from '../../../api/healing-action.ts';
import { unfinishedText } from '../../../base/domain/actions/unfinished.ts';
import type { DecisionSpan } from '../../../base/instrumentation/trace.ts';
import { actionIdOf, isOpen, phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import type { HealingPorts } from '../ports.ts';
import { unfinishedAction } from './unfinished-action.ts';

/** The API server's limit for the note of an Event. */
const MAX_EVENT_NOTE = 1024;

/**
 * Runs this leader's HealingActions, never the same one twice at a time. Each resumes from its current phase, whether
 * it is new, adopted from another leader or left over from a crash.
 */
export class ActionRunner {
  readonly #ports: HealingPorts;
  readonly #running = new Map<string, Promise<void>>();
  /** Uids of finished HealingActions, which a lagging watch may still show as open. */
  readonly #finished = new Set<string>();
  /** Why no HealingAction may be started or submitted, by namespace. */
  readonly #held = new Map<string, string>();

  constructor(ports: HealingPorts) {
    this.#ports = ports;
  }

  /** Prevents HealingActions of a namespace from starting. */
  hold(namespace: string, reason: string): void {
    this.#held.set(namespace, reason);
  }

  /** Lifts the hold on one namespace, or on all. */
  release(namespace?: string): void {
    if (namespace === undefined) this.#held.clear();
    else this.#held.delete(namespace);
  }

  /** Returns why a namespace is on hold, or `undefined` if it is not. */
  heldFor(namespace: string): string | undefined {
    return this.#held.get(namespace);
  }

  /**
   * Starts running a HealingAction in the background. Does nothing if its namespace is on hold, if it is already
   * running or has finished, or if the signal has aborted.
   * @param decision the span of the submission that created it; a resumed HealingAction gets a new span
   */
  start(record: HealingAction, signal: AbortSignal, decision?: DecisionSpan): void {
    const { uid, namespace } = record.metadata;
    if (this.#held.has(namespace)) return;
    if (!isOpen(record) || this.#running.has(uid) || this.#finished.has(uid) || signal.aborted)
      return;
    this.#running.set(uid, this.#drive(record, signal, decision));
  }

  /** Forgets each finished HealingAction whose uid is not in `uids`, which are those that the watch still shows. */
  retain(uids: ReadonlySet<string>): void {
    for (const uid of this.#finished) if (!uids.has(uid)) this.#finished.delete(uid);
  }

  /** Resolves when no HealingAction is in progress, which is soon after an abort. */
  async idle(): Promise<void> {
    await Promise.all(this.#running.values());
  }

  /**
   * Reports what a deleted HealingAction has left half done, if anything. It is not completed, because the user may
   * have deleted it in order to stop it.
   */
  #reportUnfinished(record: HealingAction): void {
    const leftovers = unfinishedAction(record);
    if (leftovers === null) return;
    const { namespace, name } = record.metadata;
    const detail = unfinishedText(leftovers);
    this.#ports.log.warn('a HealingAction was deleted before it finished', {
      action: name,
      detail,
    });
    this.#ports.events.emit({
      type: 'Warning',
      reason: 'ActionUnfinished',
      action: 'Watch',
      note: detail.slice(0, MAX_EVENT_NOTE),
      regarding: { ...record.spec.workload, namespace },
    });
  }

  async #drive(record: HealingAction, signal: AbortSignal, decision?: DecisionSpan): Promise<void> {
    const { execution, log, tracer, observer } = this.#ports;
    const { namespace, name, uid } = record.metadata;
    const span = decision ?? tracer.start('resume', { 'homeostat.action': name });
    const logFields = {
      action: name,
      entity: `${namespace}/${record.spec.target.name}`,
      traceId: span.traceId,
    };
    try {
      const end = await span.run(() => execution.drive(record, signal));
      // A stopped HealingAction is still open and may be started again. After any other end it must not be.
      if (end.kind !== 'stopped') this.#finished.add(uid);
      const { phase = 'Planned', reason = '', message = '' } = end.record.status ?? {};
      log.info('a HealingAction has ended', {
        ...logFields,
        reason: `${end.kind} ${phase} ${reason}`.trim(),
        detail: message,
      });
      if (end.kind === 'gone') this.#reportUnfinished(end.record);
      if (end.kind === 'terminal') observer?.ended?.(actionIdOf(end.record), phaseOf(end.record));
      span.end({
        ok: phase === 'Succeeded' || phase === 'Simulated',
        message: `${phase} ${reason}`.trim(),
      });
    } catch (error) {
      // A programming error. The HealingAction stays unchanged and the next round resumes it.
      log.error('a HealingAction could not be continued', { ...logFields, error: String(error) });
      span.end({ ok: false, message: String(error) });
    } finally {
      this.#running.delete(uid);
    }
  }
}
