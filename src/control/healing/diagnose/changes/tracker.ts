// SPDX-License-Identifier: Apache-2.0
/** Keeps the change log up to date for the workloads of a fault, and exchanges changes with the analysis. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { isEdit } from '../../../../base/domain/diagnosis/change.ts';
import type { Disturbance } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { Party } from '../../../../base/domain/diagnosis/fault.ts';
import { FairMap } from '../../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { ConfigMapPoll } from '../../detect/config-map-poll.ts';
import type { HealingPorts } from '../../ports.ts';
import type { Involved } from './involved.ts';

const EXCHANGE_MS = 5_000;
const MAX_EDITS = 8;
const MAX_WORKLOADS = { all: 1_024, ofNamespace: 32 } as const;

interface Exchanged {
  readonly atMs: number;
  readonly isRead: boolean;
  readonly callees: readonly Party[];
}

export class ChangeTracker {
  readonly configMaps: ConfigMapPoll;
  readonly #ports: HealingPorts;
  /** By the uid of the workload. */
  readonly #exchanged = new FairMap<Exchanged>(MAX_WORKLOADS.all);

  constructor(ports: HealingPorts, mayRevert = false) {
    this.#ports = ports;
    this.configMaps = new ConfigMapPoll(ports, mayRevert);
  }

  /** Reads the ConfigMaps and flags of a namespace after a recovery, which a change in any workload may have caused. */
  async catchUp(namespace: string, sinceMs: UnixMs): Promise<void> {
    const workloads = this.#ports.state.workloads(namespace).slice(0, MAX_WORKLOADS.ofNamespace);
    await Promise.allSettled(workloads.map(({ ref }) => this.#exchange(ref, sinceMs)));
  }

  /** Sends the edits of all suspects to the analysis. @returns true if one was new, so the diagnosis is outdated */
  async sendToAnalysis(disturbances: readonly Disturbance[]): Promise<boolean> {
    const ranked = disturbances
      .flatMap(({ suspects, onsetMs }) =>
        suspects.flatMap(({ party: { workload }, probability }) =>
          workload ? { workload, probability, onsetMs } : [],
        ),
      )
      .sort((a, b) => b.probability - a.probability);
    const sent = [...Map.groupBy(ranked, ({ workload }) => workload.namespace).values()]
      .flatMap((own) => own.slice(0, MAX_WORKLOADS.ofNamespace))
      .map(({ workload, onsetMs }) => this.#exchange(workload, onsetMs));
    return (await Promise.all(sent)).includes(true);
  }

  hasUnreadSettings(workloadUid: string): boolean {
    return this.#exchanged.get(workloadUid)?.isRead === false;
  }

  /** Brings the log up to date for the workloads of an Incident. Of those that take no part, only once after its onset. */
  async refresh(
    involved: readonly Involved[],
    onsetMs: UnixMs,
    suspects: readonly Involved[] = [],
  ): Promise<void> {
    const ageMs = this.#ports.clock.wallMs() - onsetMs;
    // The fix is a change too, and decides the outcome.
    const isSuspect = ({ uid }: WorkloadRef) =>
      suspects.some(({ workload }) => workload.uid === uid);
    const due = involved.flatMap(({ workload, role }) =>
      'apiVersion' in workload
        ? this.#exchange(workload, onsetMs, role === 'other' && !isSuspect(workload) ? ageMs : 0)
        : [],
    );
    // An outage is reported without the analysis too.
    await Promise.allSettled(due);
  }

  calleesOf(workloadUid: string): readonly Party[] {
    return this.#exchanged.get(workloadUid)?.callees ?? [];
  }

  async #exchange(workload: WorkloadRef, onsetMs: UnixMs, validMs = 0): Promise<boolean> {
    const { state, analysis, clock } = this.#ports;
    const { namespace, uid } = workload;
    const atMs = clock.monoMs();
    if (atMs - (this.#exchanged.get(uid)?.atMs ?? -Infinity) < Math.max(EXCHANGE_MS, validMs))
      return false;
    const isRead = await this.configMaps.refresh(workload, onsetMs);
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
