// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps the change log up to date for the workloads of a fault. An *exchange* does that for one workload: it reads the
 * workload's ConfigMaps, sends their edits to the analysis, and gets back the changed feature flags and the traced
 * callees.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { isEdit } from '../../../../base/domain/diagnosis/change.ts';
import type { Disturbance } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { Party } from '../../../../base/domain/diagnosis/fault.ts';
import { FairMap } from '../../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { ConfigMapPoll } from '../../detect/config-map-poll.ts';
import type { HealingPorts } from '../../ports.ts';
import type { Involved } from './involved.ts';

const MIN_INTERVAL_MS = 5_000;
const MAX_EDITS = 8;
const MAX_WORKLOADS = { all: 1_024, ofNamespace: 32 } as const;

interface Exchange {
  readonly atMs: number;
  /** Whether the ConfigMaps could be read. */
  readonly isRead: boolean;
  readonly callees: readonly Party[];
}

export class ChangeTracker {
  readonly configMaps: ConfigMapPoll;
  readonly #ports: HealingPorts;
  /** The last exchange, by the uid of the workload. */
  readonly #exchanged = new FairMap<Exchange>(MAX_WORKLOADS.all);

  constructor(ports: HealingPorts, mayRevert = false) {
    this.#ports = ports;
    this.configMaps = new ConfigMapPoll(ports, mayRevert);
  }

  /** Reads the ConfigMaps and flags of a namespace after a recovery, which a change in any workload may have caused. */
  async catchUp(namespace: string, sinceMs: UnixMs): Promise<void> {
    const workloads = this.#ports.state.workloads(namespace).slice(0, MAX_WORKLOADS.ofNamespace);
    await Promise.allSettled(workloads.map(({ ref }) => this.#exchange(ref, sinceMs)));
  }

  /**
   * Sends the edits of all suspects to the analysis, the likeliest suspects first. Returns true if an edit was new, so
   * that the ranking is outdated.
   */
  async sendToAnalysis(disturbances: readonly Disturbance[]): Promise<boolean> {
    const ranked = disturbances
      .flatMap(({ suspects, onsetMs }) =>
        suspects.flatMap(({ party: { workload }, probability }) =>
          workload ? { workload, probability, onsetMs } : [],
        ),
      )
      .sort((a, b) => b.probability - a.probability);
    const sent = [...Map.groupBy(ranked, ({ workload }) => workload.namespace).values()]
      .flatMap((inNamespace) => inNamespace.slice(0, MAX_WORKLOADS.ofNamespace))
      .map(({ workload, onsetMs }) => this.#exchange(workload, onsetMs));
    return (await Promise.all(sent)).includes(true);
  }

  /** Returns whether the last exchange failed to read the workload's ConfigMaps. It is false before the first one. */
  hasUnreadSettings(workloadUid: string): boolean {
    return this.#exchanged.get(workloadUid)?.isRead === false;
  }

  /** Brings the log up to date for the workloads of an Incident. A bystander is read only once after the onset. */
  async refresh(
    involved: readonly Involved[],
    onsetMs: UnixMs,
    suspects: readonly Involved[] = [],
  ): Promise<void> {
    const ageMs = this.#ports.clock.wallMs() - onsetMs;
    // A *bystander* has no known connection to the fault. A workload with a suspect change is none, whatever its role:
    // the fix of that change is a change too, which has to be seen to decide the outcome.
    const isSuspect = ({ uid }: WorkloadRef) =>
      suspects.some(({ workload }) => workload.uid === uid);
    const exchanges = involved.flatMap(({ workload, role }) => {
      // A deleted workload has only a name.
      if (!('apiVersion' in workload)) return [];
      const isBystander = role === 'other' && !isSuspect(workload);
      // For a bystander, an exchange stays valid for as long as the fault is old, so any one since the onset will do.
      return this.#exchange(workload, onsetMs, isBystander ? ageMs : 0);
    });
    // Failures are ignored, because an outage must be reported even if the analysis does not respond.
    await Promise.allSettled(exchanges);
  }

  calleesOf(workloadUid: string): readonly Party[] {
    return this.#exchanged.get(workloadUid)?.callees ?? [];
  }

  /** Does nothing if the last exchange is younger than `validMs`. Returns whether an edit was new to the analysis. */
  async #exchange(workload: WorkloadRef, onsetMs: UnixMs, validMs = 0): Promise<boolean> {
    const { state, analysis, clock } = this.#ports;
    const { namespace, uid } = workload;
    const atMs = clock.monoMs();
    const lastMs = this.#exchanged.get(uid)?.atMs ?? -Infinity;
    if (atMs - lastMs < Math.max(MIN_INTERVAL_MS, validMs)) return false;
    const isRead = await this.configMaps.refresh(workload, onsetMs);
    // An edit whose `effectiveMs` is `null` has not been read by any container yet, so it cannot have caused anything.
    const edits = state.changes
      .of(workload, 0)
      .filter((each) => each.kind === 'ConfigMap' && isEdit(each) && each.effectiveMs !== null)
      .slice(-MAX_EDITS);
    const { flags, callees, isNew } = await analysis.query({ kind: 'changes', workload, edits });
    for (const flag of flags) state.changes.report(workload, flag);
    this.#exchanged.set(namespace, uid, { atMs, isRead, callees });
    return isNew;
  }
}
