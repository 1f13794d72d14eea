// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the indirect signs that a backend of a workload is down, or has just been. The root cause controller calls
 * `follow` in each pass, and the executor calls `of` before it acts on growing memory.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Trouble, TroublesOf } from '../../../../base/domain/diagnosis/clue.ts';
import { beganAtMs, type Evidence } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { HealingPorts } from '../../ports.ts';
import { healthOf } from './dependencies.ts';
import { Peers } from './peers.ts';

/** A workload that was already down this long before the onset has not caused it. */
const EARLIER_MS = 1_800_000;
/** A trouble counts for this long after its end, because a client needs time to reconnect and to send what it holds. */
const DRAIN_MS = 300_000;

/** A client passes the failure of its backend on in its responses, or in its readiness probe. */
const troublesIn = (evidence: Evidence, workload: WorkloadRef, nowMs: UnixMs): Trouble[] => {
  const { classification, outage, symptom } = evidence;
  const time = { workload, sinceMs: beganAtMs(evidence), untilMs: symptom?.failingMs ?? nowMs };
  const types = [
    classification === 'errors' && 'RequestsFail',
    outage?.reason === 'NotReady' && 'NotReady',
    outage?.ready === 0 && 'Down',
  ] as const;
  return types.flatMap((type) => (type ? { ...time, type, isOver: false } : []));
};

export class Troubles {
  readonly #ports: Pick<HealingPorts, 'state' | 'clock'>;
  /** By the uid of the workload, and the type. */
  readonly #recent = new Map<string, { readonly trouble: Trouble; readonly seenMs: UnixMs }>();
  #passMs: UnixMs = 0;

  constructor(ports: Pick<HealingPorts, 'state' | 'clock'>) {
    this.#ports = ports;
  }

  follow(firing: readonly Evidence[]): void {
    const seenMs = this.#ports.clock.wallMs();
    this.#passMs = seenMs;
    for (const [key, each] of this.#recent)
      if (seenMs - each.seenMs > DRAIN_MS) this.#recent.delete(key);
    for (const evidence of firing) {
      const { workload } = evidence.subject;
      for (const trouble of workload ? troublesIn(evidence, workload, seenMs) : []) {
        const key = `${trouble.workload.uid} ${trouble.type}`;
        // A symptom that returns so soon continues the trouble, since the buffer may not have been sent meanwhile.
        const sinceMs = Math.min(
          trouble.sinceMs,
          this.#recent.get(key)?.trouble.sinceMs ?? Infinity,
        );
        this.#recent.set(key, { trouble: { ...trouble, sinceMs }, seenMs });
      }
    }
  }

  /** Lists the failures of a workload itself, and the outages of those in its namespace that it could call. */
  readonly of: TroublesOf = (workload, onsetMs) => {
    const { state, clock } = this.#ports;
    const peers = new Peers(state, workload.namespace);
    const client = peers.find(workload.uid);
    const recent = (uid: string, type: Trouble['type']): readonly Trouble[] => {
      const known = this.#recent.get(`${uid} ${type}`);
      return known ? [{ ...known.trouble, isOver: known.seenMs < this.#passMs }] : [];
    };
    // The objects come first, because no policy need watch the other workload.
    const outages = (client ? peers.callableBy(client) : []).flatMap((each): readonly Trouble[] => {
      const { server, ...health } = healthOf({ state, peers, onsetMs }, each);
      if (health.state !== 'Down' && health.state !== 'Stopped') return recent(server.uid, 'Down');
      const scaledMs = health.changes.findLast(({ kind }) => kind === 'Replicas')?.atMs;
      // Without a pod, nothing shows since when a workload that should run has been down.
      const sinceMs = health.state === 'Stopped' ? scaledMs : (health.unreadySinceMs ?? onsetMs);
      if (sinceMs === undefined) return [];
      return [{ type: 'Down', workload: server, sinceMs, untilMs: clock.wallMs(), isOver: false }];
    });
    return [
      ...recent(workload.uid, 'RequestsFail'),
      ...recent(workload.uid, 'NotReady'),
      ...outages.filter(({ sinceMs }) => sinceMs >= onsetMs - EARLIER_MS),
    ];
  };
}
