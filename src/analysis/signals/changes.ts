// SPDX-License-Identifier: Apache-2.0
/** Changes to a service other than rollouts: configuration, feature flags and replicas. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Party } from '../../base/domain/disturbance.ts';
import type { ToldChange } from '../../base/domain/telemetry.ts';

const MAX_CHANGES = 8;
const MAX_VARIANTS = 32;
/** A replica count that lasted less than this was part of a rollout or a replacement. */
const STEADY_MS = 120_000;

/** A change that may have caused a fault. */
export interface Change {
  readonly kind: 'Rollout' | 'Configuration' | 'Scaling';
  readonly atMs: UnixMs;
  /** How much later the change may take effect. */
  readonly lagMs?: number;
  /** A clause for use in a sentence. */
  readonly text: string;
  /** When the change's first pod became Ready; missing: none has. */
  readonly servingMs?: UnixMs;
  /** Pods that the change has not reached. */
  readonly spared?: readonly string[];
  /** Ruled out: the new pods served well at first, or the previous pods have the same fault. */
  readonly isCleared?: boolean;
}

interface ChangeHistory {
  changes: readonly Change[];
  readonly variants: ToldChange[];
  replicas: { readonly count: number; readonly sinceMs: UnixMs };
}

/** The newest changes of each service, garbage-collected with it. */
export class Changes {
  readonly #histories = new WeakMap<Party, ChangeHistory>();

  /** Oldest first. */
  of(service: Party): readonly Change[] {
    return this.#histories.get(service)?.changes ?? [];
  }

  /** Inserts saved changes before those that this process has seen. */
  restore(service: Party, changes: readonly Change[]): void {
    const history = this.#historyOf(service);
    history.changes = [...changes, ...history.changes].slice(-MAX_CHANGES);
  }

  /** A flag evaluation counts as a change when a known flag has a variant that it has not had before. */
  noteEvent(service: Party, event: ToldChange, atMs: UnixMs): void {
    const history = this.#historyOf(service);
    const { flag, variant } = event;
    if (variant !== undefined) {
      const known = history.variants.filter((each) => each.flag === flag);
      if (history.variants.length >= MAX_VARIANTS || known.some((each) => each.variant === variant))
        return;
      history.variants.push(event);
      if (known.length === 0) return;
    }
    const text = flag === undefined ? 'its configuration changed' : `its flag ${flag} changed`;
    this.#add(history, { kind: 'Configuration', atMs, text });
  }

  /** Records how many pods a service has. */
  count(service: Party, count: number, nowMs: UnixMs): void {
    const history = this.#historyOf(service);
    const before = history.replicas;
    if (count === before.count) return;
    history.replicas = { count, sinceMs: nowMs };
    if (count > before.count)
      history.changes = history.changes.filter(({ kind }) => kind !== 'Scaling');
    else if (nowMs - before.sinceMs >= STEADY_MS) {
      const text = `its pods went from ${before.count} to ${count}`;
      this.#add(history, { kind: 'Scaling', atMs: nowMs, text });
    }
  }

  #add(history: ChangeHistory, change: Change): void {
    history.changes = [...history.changes, change].slice(-MAX_CHANGES);
  }

  #historyOf(service: Party): ChangeHistory {
    const history = this.#histories.get(service) ?? {
      changes: [],
      variants: [],
      replicas: { count: 0, sinceMs: 0 },
    };
    this.#histories.set(service, history);
    return history;
  }
}
