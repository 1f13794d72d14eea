// SPDX-License-Identifier: Apache-2.0
/** Changes to a service other than rollouts: configuration, feature flags and replicas. */

import type { Party } from '../../base/domain/diagnosis/fault.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { ToldChange } from '../../base/domain/telemetry/telemetry.ts';
import { FlagVariants, type Flip } from './flag-variants.ts';

const MAX_CHANGES = 8;
/** A replica count that lasted less than this was part of a rollout or a replacement. */
const STEADY_MS = 120_000;

/** A change that may have caused a fault. */
export interface Change {
  readonly kind: 'Rollout' | 'Configuration' | 'Scaling';
  readonly atMs: UnixMs;
  /** How much later the change may take effect. */
  readonly lagMs?: number;
  /** It was seen at `atMs`, but may have been made since this time. */
  readonly earliestMs?: UnixMs;
  /** The ConfigMap that was edited. */
  readonly configMap?: string;
  /** A container has started with that edit. */
  readonly isLoaded?: true;
  /** The feature flag that changed. */
  readonly flag?: Pick<Flip, 'key' | 'from'>;
  /** Its new variant, if that may be shown. */
  readonly variant?: string | undefined;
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
  /** Flags that were evaluated for the first time. */
  newFlags: readonly Change[];
  readonly variants: FlagVariants;
  replicas: { readonly count: number; readonly sinceMs: UnixMs };
}

const changeOf = ({ key, from, to, earliestMs }: Flip, atMs: UnixMs): Change => {
  const change = { kind: 'Configuration', atMs, flag: { key, from } } as const;
  if (earliestMs === undefined)
    return { ...change, text: `its flag ${key} was first evaluated${to ? `, to ${to},` : ''}` };
  const text = `its flag ${key} changed${from ? ` from ${from}` : ''}${to ? ` to ${to}` : ''}`;
  return { ...change, earliestMs, text, variant: to };
};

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

  /**
   * Its flags that changed, or were evaluated for the first time. Clients cache a flag until it changes, so a flag
   * server may see it only then. But that is too little to blame it.
   */
  flagsOf(service: Party): readonly Change[] {
    const { changes = [], newFlags = [] } = this.#histories.get(service) ?? {};
    return [...changes.filter(({ flag }) => flag !== undefined), ...newFlags];
  }

  /** Records a change of configuration, or the evaluation of a flag. */
  noteEvent(service: Party, { flag: key, variant }: ToldChange, atMs: UnixMs): void {
    const history = this.#historyOf(service);
    const change = { kind: 'Configuration', atMs } as const;
    if (key === undefined) this.#add(history, { ...change, text: 'its configuration changed' });
    else if (variant === undefined)
      this.#add(history, { ...change, flag: { key }, text: `its flag ${key} changed` });
    else {
      const flip = history.variants.note(key, variant, atMs);
      if (flip?.earliestMs !== undefined) this.#add(history, changeOf(flip, atMs));
      else if (flip)
        history.newFlags = [...history.newFlags, changeOf(flip, atMs)].slice(-MAX_CHANGES);
    }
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
      const text = `it went from ${before.count} to ${count} pods`;
      this.#add(history, { kind: 'Scaling', atMs: nowMs, text });
    }
  }

  #add(history: ChangeHistory, change: Change): void {
    history.changes = [...history.changes, change].slice(-MAX_CHANGES);
  }

  #historyOf(service: Party): ChangeHistory {
    return this.#histories.getOrInsertComputed(service, () => ({
      changes: [],
      newFlags: [],
      variants: new FlagVariants(),
      replicas: { count: 0, sinceMs: 0 },
    }));
  }
}
