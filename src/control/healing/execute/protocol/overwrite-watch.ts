// SPDX-License-Identifier: Apache-2.0
/** Notices that another field manager has restored what an action replaced. Going on would only fight it. */
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Suspension } from '../../../../api/suspension.ts';
import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import { FIELD_MANAGER } from '../../../../base/domain/cluster/cluster.ts';
import { type ObservedChange, OVERWRITE_MS } from '../../../../base/domain/diagnosis/change.ts';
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

/** Objects have their times in whole seconds, and a write is dated by its response. */
const SLACK_MS = 2_000;
/** The log sees a write within this time. It names no manager for one that only removes fields. */
const WATCH_MS = 5_000;
/** These do not watch, so their first overwrite is a deploy that happened to follow. Only a second shows a loop. */
const ONE_OFF = /^(?:helm$|kubectl)/;

/** Fleet corrects drift only with `correctDrift`, which its objects do not show. So its deploys are undone like any other. */
const NAMES = new Map([
  ['', 'another client'],
  ['fleetagent', 'Fleet'],
]);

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

const writes = ({ path }: Intent, { kind, name }: Overwrite['object']): boolean =>
  path.endsWith(`/${kind.toLowerCase()}s/${name}`);

/** Follows one HealingAction. */
export class OverwriteWatch {
  readonly #ports: OverwritePorts;
  /** The writes that are known to have lasted. */
  readonly #lasted = new Set<number>();

  constructor(ports: OverwritePorts) {
    this.#ports = ports;
  }

  /** Says how the action ends, if it has been overwritten. It looks with each observation and each check. */
  async after(record: HealingAction, reply: ProtocolReply): Promise<TerminalStatus | undefined> {
    if (reply.kind === 'observation' && reply.seen.kind === 'known')
      return this.#ending(record, reply.seen.value.isRedeployed === true);
    return reply.kind === 'woken' && phaseOf(record) === 'Verifying'
      ? this.#ending(record, false)
      : undefined;
  }

  async #ending(record: HealingAction, isRedeployed: boolean): Promise<TerminalStatus | undefined> {
    const { suspension, intents } = record.spec;
    const next = intents[doneTimes(record).length];
    if (suspension?.parent) return this.#ofParent(record, suspension);
    // A suspension has its own rules for a sync, and fields are handed back in any case.
    if (suspension || next?.verb === 'handBack' || phaseOf(record) === 'Undoing') return undefined;
    const { replaced } = this.#ports.action;
    // Half of a revert must not stay.
    if (replaced && next && !isRedeployed) return undefined;
    const found = replaced ? await this.#read(record) : this.#logged(record);
    return found && this.#ofOverwrite(record, found);
  }

  #ofOverwrite(record: HealingAction, found: Overwrite): TerminalStatus | undefined {
    const [{ kind, name }, manager] = [found.object, NAMES.get(found.manager) ?? found.manager];
    if (ONE_OFF.test(found.manager) && !this.#isRepeated(record, found)) {
      // A rollback would go on to wait for the pods of the bad release. A revert notices any deploy by itself.
      const isInVain = phaseOf(record) === 'Settling' && restoresTemplate(this.#ports.action.id);
      const message = `${manager} deployed the same template of ${kind} ${name} again before the rollback had ended`;
      return isInVain ? { phase: 'Failed', reason: 'TargetChanged', message } : undefined;
    }
    const message = `${manager} restored its values in ${kind} ${name} within ${OVERWRITE_MS / 1_000} s of this fix, so the fix cannot last and is not offered again: make it in the source that ${manager} applies`;
    return { phase: 'Failed', reason: 'OwnedByController', message };
  }

  /** Once a parent has undone the suspension, nothing is restored, and a returning symptom says nothing about the fix. */
  async #ofParent(
    record: HealingAction,
    suspension: Suspension,
  ): Promise<TerminalStatus | undefined> {
    const isMidway = ![1, record.spec.intents.length].includes(doneTimes(record).length);
    if (isMidway || phaseOf(record) === 'Undoing') return undefined;
    const read = await readObject(this.#ports, placeOf(suspension.object));
    const message = read.kind === 'known' && restoredByParent(suspension, read.value);
    if (!message) return undefined;
    // Our own resume hands the field back to the parent, and is recorded first.
    const { namespace, name } = record.metadata;
    const live = await readObject(this.#ports, { ...RECORDS, namespace, name });
    return live.kind === 'known' &&
      ['', 'RestoredByParent'].includes(textAt(live.value, 'status', 'suspension', 'reason'))
      ? { phase: 'Failed', reason: 'OwnedByController', message }
      : undefined;
  }

  #isRepeated({ metadata, spec }: HealingAction, { manager }: Overwrite): boolean {
    const createdMs = Date.parse(metadata.creationTimestamp ?? '');
    return (this.#ports.changes?.() ?? []).some(
      (each) =>
        each.overwritesMs !== undefined &&
        each.manager === manager &&
        each.atMs < createdMs &&
        spec.intents.some((intent) => writes(intent, each.object)),
    );
  }

  #logged(record: HealingAction): Overwrite | undefined {
    const done = doneTimes(record).map(Date.parse);
    return this.#ports
      .changes?.()
      .find(({ overwritesMs = 0, object }) =>
        record.spec.intents.some(
          (intent, seq) =>
            writes(intent, object) && Math.abs(overwritesMs - (done[seq] ?? Infinity)) <= WATCH_MS,
        ),
      );
  }

  /** The log polls ConfigMaps, and may have seen neither write. */
  async #read(record: HealingAction): Promise<Overwrite | undefined> {
    const { action, clock } = this.#ports;
    const all = doneTimes(record).map(async (time, seq) => {
      const [intent, doneMs] = [record.spec.intents[seq], Date.parse(time)];
      const written = intent && action.replaced?.(intent);
      if (written === undefined || this.#lasted.has(seq)) return [];
      const isLate = clock.wallMs() > doneMs + OVERWRITE_MS;
      const read = await readObject(this.#ports, written.place);
      if (read.kind === 'unknown') return [];
      // Nothing records who has removed a field or an object, or when.
      const manager = writerAfter(read.value, doneMs) ?? '';
      if (written.isBack(read.value) && (manager || !isLate))
        return [{ object: written.object, manager }];
      if (isLate) this.#lasted.add(seq);
      return [];
    });
    return (await Promise.all(all)).flat()[0];
  }
}
