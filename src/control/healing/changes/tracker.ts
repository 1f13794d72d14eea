// SPDX-License-Identifier: Apache-2.0
/** Keeps the change log up to date for the workloads of a fault, and exchanges changes with the analysis. */
import { FairMap } from '../../../base/domain/bounded-cache.ts';
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { Disturbance, Party } from '../../../base/domain/disturbance.ts';
import type { WorkloadRef } from '../../../base/domain/entity.ts';
import type { HealingPorts } from '../ports.ts';
import { ConfigMapPoll } from './config-map-poll.ts';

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

  constructor(ports: HealingPorts) {
    this.#ports = ports;
    this.configMaps = new ConfigMapPoll(ports);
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

  /** Marks a cause as uncertain while its edits are unknown: a restart cannot fix a wrong setting, and may spread it. */
  withDoubt(found: Disturbance): Disturbance {
    const isRead = this.#exchanged.get(found.suspects[0].party.workload?.uid ?? '')?.isRead;
    const doubt = found.doubt ?? 'the ConfigMaps of the suspected workload could not be read';
    return isRead === false ? { ...found, doubt } : found;
  }

  async #exchange(workload: WorkloadRef, onsetMs: UnixMs): Promise<boolean> {
    const { state, analysis, clock } = this.#ports;
    const { namespace, uid } = workload;
    const atMs = clock.monoMs();
    if (atMs - (this.#exchanged.get(uid)?.atMs ?? -Infinity) < EXCHANGE_MS) return false;
    const isRead = await this.configMaps.refresh(workload, onsetMs);
    const edits = state.changes
      .of(workload, 0)
      .filter(
        ({ kind, operation, effectiveMs }) =>
          kind === 'ConfigMap' && operation !== 'Created' && effectiveMs !== null,
      )
      .filter(({ operation, fields }) => operation !== 'Recreated' || fields.length > 0)
      .slice(-MAX_EDITS);
    const { flags, callees, isNew } = await analysis.query({ kind: 'changes', workload, edits });
    for (const flag of flags) state.changes.report(workload, flag);
    this.#exchanged.set(namespace, uid, { atMs, isRead, callees });
    return isNew;
  }
}
