// SPDX-License-Identifier: Apache-2.0
/**
 * Attributes to Homeostat what `helm rollback` has changed for a HealingAction. It writes as the field manager `helm`,
 * and would otherwise look like a new deploy, or like somebody else's fix.
 */
import { FIELD_MANAGER } from '../../../base/domain/cluster/cluster.ts';
import type { ObservedChange } from '../../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { at, listAt, textAt } from '../../objects/raw-json.ts';

interface Rollback {
  readonly release: string;
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
}

/** The time of a write has whole seconds, and comes from another clock. */
const SLACK_MS = 2_000;

const rollbackOf = (action: unknown): Rollback | undefined => {
  const release = textAt(action, 'spec', 'revert', 'helm', 'release');
  const status = at(action, 'status');
  const [began, reported] = listAt(status, 'doneAt').map(String);
  const finished = textAt(status, 'finishedAt');
  // Of the endings without a report of success, only `Refused` says that Helm has run.
  const hasNotRun = reported === undefined && finished !== '' && at(status, 'reason') !== 'Refused';
  if (release === '' || began === undefined || hasNotRun) return undefined;
  const toMs = Date.parse(reported ?? finished) || Infinity;
  return { release, fromMs: Date.parse(began) - SLACK_MS, toMs: toMs + SLACK_MS };
};

/** Nothing records who has removed a field or changed a Secret, so a change without a manager counts too. */
const isPartOf = (change: ObservedChange, { release, fromMs, toMs }: Rollback): boolean => {
  const { kind, manager, origin, atMs, earliestMs = atMs } = change;
  const mayBeHelm = manager === 'helm' || (manager === '' && kind !== 'Flag');
  return mayBeHelm && (origin?.name ?? release) === release && atMs >= fromMs && earliestMs <= toMs;
};

export class OwnRollbacks {
  /** By namespace, and then by the name of the HealingAction. */
  readonly #all = new Map<string, Map<string, Rollback>>();

  /** @param action `null` if it was deleted */
  see(namespace: string, name: string, action: object | null): void {
    const rollback = rollbackOf(action);
    const own = this.#all.getOrInsert(namespace, new Map());
    if (rollback) own.set(name, rollback);
    else own.delete(name);
    if (own.size === 0) this.#all.delete(namespace);
  }

  attributed<Change extends ObservedChange>(change: Change): Change {
    const rollbacks = this.#all.get(change.object.namespace)?.values();
    return rollbacks?.some((each) => isPartOf(change, each))
      ? { ...change, manager: FIELD_MANAGER }
      : change;
  }
}
