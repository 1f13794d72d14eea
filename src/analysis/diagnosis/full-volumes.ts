// SPDX-License-Identifier: Apache-2.0
/** The kubelet's volume metrics can explain a fault also where no trigger watches them. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Disturbance, FaultKind, Suspect } from '../../base/domain/disturbance.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { fullClaimOf } from '../volumes/detector.ts';

/** These say how a workload fails, but not why. */
const WITHOUT_REASON: readonly FaultKind[] = ['Code', 'Crash', 'Database'];

/** Some volumes are always full, so this confirms no cause, and a confirmed one only gains the evidence. */
export const withFullVolumes = (found: Disturbance, use: Use, nowMs: UnixMs): Disturbance => {
  const pods = use(PodDirectory);
  const explained = (suspect: Suspect): Suspect => {
    const { party, kind, signs } = suspect;
    if (party.workload === null || !WITHOUT_REASON.includes(kind)) return suspect;
    const containers = pods.podsOf(party.workload).flatMap((uid) => pods.containersOf(uid));
    const full = fullClaimOf({ use, containers }, nowMs);
    if (full === undefined) return suspect;
    const text = `${party.name}: volume ${full.claim} has run out of ${full.what}.`;
    const sign = { text, namespace: party.workload.namespace, traceIds: [] };
    return found.doubt === null || kind === 'Crash'
      ? { ...suspect, signs: signs.toSpliced(1, 0, sign) }
      : { ...suspect, kind: 'Volume', signs: [sign, ...signs] };
  };
  const [first, ...others] = found.suspects;
  return { ...found, suspects: [explained(first), ...others.map(explained)] };
};
