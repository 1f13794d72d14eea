// SPDX-License-Identifier: Apache-2.0
/**
 * Detects that another field manager, such as a GitOps controller, has restored the values that an action replaced.
 * The action then ends, because continuing would only fight that controller. The driver calls `after` with
 * each reply.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Suspension } from '../../../../api/suspension.ts';
import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import { FIELD_MANAGER } from '../../../../base/domain/cluster/cluster.ts';
import {
  isHomeostatChange,
  type ObservedChange,
  OVERWRITE_MS,
} from '../../../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { phaseOf, RECORDS } from '../../../../kubernetes/objects/healing-action.ts';
import { listAt, textAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readObject } from '../../../gather/reads.ts';
import { restoredByParent } from '../../../gitops/parent.ts';
import { placeOf } from '../../../gitops/suspension.ts';
import type { Action, Intent } from '../action.ts';
import { doneTimes } from './record.ts';
import type { ProtocolReply, TerminalStatus } from './state.ts';

export interface OverwritePorts extends ReadPorts {
  readonly action: Action;
  /** The logged changes of the namespace. */
  readonly changes?: () => readonly ObservedChange[];
}

type Overwrite = Pick<ObservedChange, 'object' | 'manager'>;

/** Tolerance for the time of a write: `managedFields` has whole seconds, and our write is dated by its response. */
const SLACK_MS = 2_000;
/** The change log sees a write within this time. */
const WATCH_MS = 5_000;
/**
 * Matches `helm`, and any name that begins with `kubectl`, such as `kubectl-edit`. These do not reconcile, so their
 * first overwrite is taken for a deploy that happened to follow. A second one shows that something runs them in a loop.
 */
const ONE_OFF_MANAGERS = /^(?:helm$|kubectl)/;

/**
 * How messages name a field manager. The name is empty if a write only removed fields, which leaves no entry in
 * `managedFields`. Fleet can appear because Homeostat undoes its deploys like any other: its objects do not show
 * whether `correctDrift` will restore them.
 */
const MANAGER_NAMES = new Map([
  ['', 'another client'],
  ['fleetagent', 'Fleet'],
]);

/** Finds the last other field manager that wrote the object soon after our write. */
const writerAfter = (live: unknown, doneMs: UnixMs): string | undefined =>
  listAt(live, 'metadata', 'managedFields')
    .filter((each) => textAt(each, 'subresource') !== 'status')
    .map((each) => ({
      manager: textAt(each, 'manager'),
      afterMs: (timeAt(each, 'time') ?? 0) - doneMs,
    }))
    .filter(
      ({ manager, afterMs }) =>
        manager !== FIELD_MANAGER && afterMs >= -SLACK_MS && afterMs <= OVERWRITE_MS,
    )
    .sort((a, b) => b.afterMs - a.afterMs)[0]?.manager;

/** Returns whether an intent writes the object. Its path ends in the plural and the name: `/deployments/web`. */
const writesTo = ({ path }: Intent, { kind, name }: Overwrite['object']): boolean =>
  path.endsWith(`/${kind.toLowerCase()}s/${name}`);

/** Watches the writes of one HealingAction. */
export class OverwriteWatch {
  readonly #ports: OverwritePorts;
  /** The `seq` of each write that has lasted for `OVERWRITE_MS`, and is no longer checked. */
  readonly #lasted = new Set<number>();

  constructor(ports: OverwritePorts) {
    this.#ports = ports;
  }

  /** Returns how the action ends if it was overwritten. Checks after each observation, and each wait of a verification. */
  async after(record: HealingAction, reply: ProtocolReply): Promise<TerminalStatus | undefined> {
    if (reply.kind === 'observation' && reply.seen.kind === 'known')
      return this.#ending(record, reply.seen.value.isRedeployed === true);
    return reply.kind === 'woken' && phaseOf(record) === 'Verifying'
      ? this.#ending(record, false)
      : undefined;
  }

  /** Picks the way to look for an overwrite, and skips the check at the moments when the action must not stop. */
  async #ending(record: HealingAction, isRedeployed: boolean): Promise<TerminalStatus | undefined> {
    const { suspension, intents } = record.spec;
    const nextIntent = intents[doneTimes(record).length];
    // An action that has suspended a GitOps sync has its own rules for a sync. Only a parent Application, which can
    // turn that sync on again, is watched here.
    if (suspension?.parent) return this.#endingByParent(record, suspension);
    if (suspension) return undefined;
    // Handing back the ownership of fields, and an undo, always run to their end.
    if (nextIntent?.verb === 'handBack' || phaseOf(record) === 'Undoing') return undefined;
    const knowsReplacedValues = this.#ports.action.replaced !== undefined;
    // A revert must not stop with only half of its writes done, so it is checked after the last one. If another deploy
    // stops it anyway, it is checked now, to find out whether that deploy was an overwrite.
    if (knowsReplacedValues && nextIntent && !isRedeployed) return undefined;
    const overwrite = knowsReplacedValues
      ? await this.#findInLiveObjects(record)
      : this.#findInChangeLog(record);
    return overwrite && this.#endingByOverwrite(record, overwrite);
  }

  /** Returns the ending for an overwrite; `undefined` if it was a single deploy that the action can handle itself. */
  #endingByOverwrite(record: HealingAction, overwrite: Overwrite): TerminalStatus | undefined {
    const { kind, name } = overwrite.object;
    const manager = MANAGER_NAMES.get(overwrite.manager) ?? overwrite.manager;
    if (ONE_OFF_MANAGERS.test(overwrite.manager) && !this.#isRepeated(record, overwrite)) {
      // This was a single deploy. A rollback that is still settling has to end here, or it would go on waiting for the
      // pods of the bad release. A revert detects any deploy by itself.
      const isRollbackSettling =
        phaseOf(record) === 'Settling' && restoresTemplate(this.#ports.action.id);
      if (!isRollbackSettling) return undefined;
      const message = `${manager} deployed the same template of ${kind} ${name} again before the rollback had ended`;
      return { phase: 'Failed', reason: 'TargetChanged', message };
    }
    const message = `${manager} restored its values in ${kind} ${name} within ${OVERWRITE_MS / 1_000} s of this fix, so the fix cannot last and is not offered again: make it in the source that ${manager} applies`;
    return { phase: 'Failed', reason: 'OwnedByController', message };
  }

  /**
   * Ends the action if the parent of a suspended Argo CD Application has turned its sync on again. The fix cannot
   * last then, and a returning symptom would say nothing about it.
   */
  async #endingByParent(
    record: HealingAction,
    suspension: Suspension,
  ): Promise<TerminalStatus | undefined> {
    const doneCount = doneTimes(record).length;
    // The first write only suspends the sync, so the action may stop after it, or after the last. In between, it would
    // leave the fix half done.
    const mayStop = doneCount === 1 || doneCount === record.spec.intents.length;
    if (!mayStop || phaseOf(record) === 'Undoing') return undefined;
    const application = await readObject(this.#ports, placeOf(suspension.object));
    if (application.kind === 'unknown') return undefined;
    const message = restoredByParent(suspension, application.value);
    if (!message) return undefined;
    // The sync is on again, but Homeostat may have resumed it itself. If so, it has first recorded its reason in the
    // status, so read the live record. No reason, or `RestoredByParent`, means that the parent did it.
    const { namespace, name } = record.metadata;
    const live = await readObject(this.#ports, { ...RECORDS, namespace, name });
    if (live.kind === 'unknown') return undefined;
    const reason = textAt(live.value, 'status', 'suspension', 'reason');
    if (reason !== '' && reason !== 'RestoredByParent') return undefined;
    return { phase: 'Failed', reason: 'OwnedByController', message };
  }

  /** Returns whether the same manager had already overwritten one of the objects before this action. */
  #isRepeated({ metadata, spec }: HealingAction, { manager }: Overwrite): boolean {
    const createdMs = Date.parse(metadata.creationTimestamp ?? '');
    return (this.#ports.changes?.() ?? []).some(
      (change) =>
        change.overwritesMs !== undefined &&
        change.manager === manager &&
        change.atMs < createdMs &&
        spec.intents.some((intent) => writesTo(intent, change.object)),
    );
  }

  /**
   * Finds a logged change that overwrites one of our writes. `overwritesMs` is the time of the write that a change has
   * overwritten, so that write is ours if we wrote the same object at about that time.
   */
  #findInChangeLog(record: HealingAction): Overwrite | undefined {
    const doneMs = doneTimes(record).map(Date.parse);
    // The defaults 0 and Infinity never match: they stand for a change that is no overwrite, and a write not yet done.
    const overwritesOurWrite = ({ overwritesMs = 0, object }: ObservedChange): boolean =>
      record.spec.intents.some(
        (intent, seq) =>
          writesTo(intent, object) &&
          Math.abs(overwritesMs - (doneMs[seq] ?? Infinity)) <= WATCH_MS,
      );
    // Our own write counts as an overwrite too, if it follows the deploy within seconds.
    return this.#ports
      .changes?.()
      .find((each) => !isHomeostatChange(each) && overwritesOurWrite(each));
  }

  /**
   * Looks for replaced values that are back, in the objects themselves. The change log only polls ConfigMaps, so it may
   * miss both our write and the overwrite. Adds each write that has lasted long enough to `#lasted`.
   */
  async #findInLiveObjects(record: HealingAction): Promise<Overwrite | undefined> {
    const { action, clock } = this.#ports;
    const overwrites = doneTimes(record).map(async (time, seq) => {
      const intent = record.spec.intents[seq];
      const doneMs = Date.parse(time);
      const written = intent && action.replaced?.(intent);
      if (written === undefined || this.#lasted.has(seq)) return [];
      const isLate = clock.wallMs() > doneMs + OVERWRITE_MS;
      const read = await readObject(this.#ports, written.place);
      if (read.kind === 'unknown') return [];
      // If a manager wrote in time, `managedFields` proves that even later. But nothing records who has removed a field
      // or an object, or when. So without a manager, the overwrite counts only if this read itself is in time.
      const manager = writerAfter(read.value, doneMs) ?? '';
      if (written.isBack(read.value) && (manager || !isLate))
        return [{ object: written.object, manager }];
      if (isLate) this.#lasted.add(seq);
      return [];
    });
    return (await Promise.all(overwrites)).flat()[0];
  }
}
