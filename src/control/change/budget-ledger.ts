// SPDX-License-Identifier: Apache-2.0
/**
 * The one count of what the budgets of a namespace are charged with. Changes are evaluated side by side, but recorded
 * one after the other in each namespace, so that two cannot take the last unit of a budget, whichever controllers they
 * come from. No limit reaches further than its namespace.
 */
import type { HealingAction } from '../../api/healing-action.ts';
import type { Fact } from '../../base/domain/actions/fact.ts';
import type { Charge } from '../../base/domain/actions/scaling.ts';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';
import type { ReadPorts } from '../gather/reads.ts';
import { gatherRecords } from '../gather/records.ts';

/** A reservation that the watch never shows belongs to a write that was lost, or to a record that was deleted. */
const UNSEEN_MS = 600_000;

/** The HealingActions of a namespace as they were listed in a turn, with those that were created since. */
interface Listed {
  readonly records: Fact<readonly HealingAction[]>;
  /** Turns that had been requested when the list was. */
  readonly turns: number;
}

/** The result of a turn. */
export interface Turn<T> {
  readonly result: T;
  /** The HealingActions that it created; missing: it may have changed others, so they are listed again. */
  readonly created?: readonly HealingAction[];
}

/** Counts charges and orders reservations; one per process. */
export class BudgetLedger {
  readonly #ports: ReadPorts & { readonly clock: Clock };
  readonly #watched: (namespace: string) => readonly Charge[];
  /** Charges of this process that the watch has not shown yet, by namespace. */
  readonly #reserved = new Map<string, readonly { charge: Charge; atMs: MonoMs }[]>();
  /** The last turn of each namespace, as long as it is in progress. */
  readonly #queues = new Map<string, Promise<Listed | undefined>>();
  #turns = 0;

  /** @param watched the charges that ReplicaHolds and QuorumGroups record */
  constructor(
    ports: ReadPorts & { readonly clock: Clock },
    watched: (namespace: string) => readonly Charge[] = () => [],
  ) {
    this.#ports = ports;
    this.#watched = watched;
  }

  /** Lists what budgets count besides HealingActions. @param ownId a change does not count against itself */
  charges(namespace: string, ownId?: string): readonly Charge[] {
    const watched = this.#watched(namespace);
    const nowMs = this.#ports.clock.monoMs();
    const unseen = this.#keep(
      namespace,
      ({ charge, atMs }) => nowMs - atMs < UNSEEN_MS && watched.every(({ id }) => id !== charge.id),
    );
    return [...watched, ...unseen].filter(({ id }) => id !== ownId);
  }

  /** Counts a charge from now on, before the watch shows its record. */
  reserve(namespace: string, charge: Charge): void {
    this.release(namespace, charge.id);
    const entry = { charge, atMs: this.#ports.clock.monoMs() };
    this.#reserved.set(namespace, [...(this.#reserved.get(namespace) ?? []), entry]);
  }

  /** Takes a reservation back because its change was not sent. */
  release(namespace: string, id: string): void {
    this.#keep(namespace, ({ charge }) => charge.id !== id);
  }

  /**
   * Runs `work` after all earlier turns of the namespace, with a live list of its HealingActions. One list serves all
   * turns that were waiting when it was requested: the longer the queue, the less each of them costs.
   */
  inTurn<T>(
    namespace: string,
    work: (records: Fact<readonly HealingAction[]>) => Promise<Turn<T>>,
  ): Promise<T> {
    this.#turns += 1;
    const turn = this.#turns;
    const done = (this.#queues.get(namespace) ?? Promise.resolve(undefined)).then(async (left) => {
      const { turns, records } =
        left !== undefined && turn <= left.turns
          ? left
          : { turns: this.#turns, records: await gatherRecords(this.#ports, namespace) };
      const { result, created } = await work(records);
      const listed =
        created === undefined || records.kind === 'unknown'
          ? undefined
          : { turns, records: { ...records, value: [...records.value, ...created] } };
      return { result, listed };
    });
    const over = done
      .then(
        ({ listed }) => listed,
        () => undefined,
      )
      .finally(() => {
        if (this.#queues.get(namespace) === over) this.#queues.delete(namespace);
      });
    this.#queues.set(namespace, over);
    return done.then(({ result }) => result);
  }

  #keep(
    namespace: string,
    isKept: (entry: { charge: Charge; atMs: MonoMs }) => boolean,
  ): readonly Charge[] {
    const kept = (this.#reserved.get(namespace) ?? []).filter(isKept);
    if (kept.length === 0) this.#reserved.delete(namespace);
    else this.#reserved.set(namespace, kept);
    return kept.map(({ charge }) => charge);
  }
}
