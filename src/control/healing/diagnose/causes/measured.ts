// SPDX-License-Identifier: Apache-2.0
/**
 * The checks that correct a ranked fault with objects and metrics that the analysis does not weigh: the workloads in
 * the cluster, volumes, proxies and CPU limits. They read no logs, so guards may rely on their results.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Disturbance } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Surroundings } from '../model.ts';
import { suspectAt, withFirst } from './surroundings.ts';

/** What these checks read besides the fault. */
export interface MeasuredInput {
  readonly state: Surroundings['state'];
  /** Describes the container that metrics-server shows at its CPU limit. */
  readonly throttlingOf: (workload: WorkloadRef, sinceMs: UnixMs) => string | undefined;
  readonly hasUnreadSettings: (workloadUid: string) => boolean;
}

type Check = (fault: Disturbance, facts: MeasuredInput) => Disturbance | undefined;

/**
 * Points the fault at the successor of a workload that was deleted and created again. The analysis knows a callee by
 * the pods that last responded, which belong to the old workload.
 */
export const recreated: Check = (fault, { state }) => {
  const [{ party }] = fault.suspects;
  const ranked = party.workload;
  if (!ranked) return undefined;
  const workload = state
    .workloads(ranked.namespace)
    .find(({ ref }) => ref.kind === ranked.kind && ref.name === ranked.name)?.ref;
  if (!workload || workload.uid === ranked.uid) return undefined;
  return withFirst(fault, { party: { ...party, workload } });
};

/**
 * Doubts a proxy that only passes on the failures of a backend. The fault is kept, because nothing else may report
 * these failures.
 */
export const proxyPassesOn: Check = (fault) => {
  if (fault.passedOn === undefined) return undefined;
  const why = fault.passedOn.isTrusted
    ? 'no watched route says whose they are'
    : 'they count for its backends only if the chart value prometheus.trustedNamespaces has its namespace';
  // The proxy itself does respond, so it is not `Silent`, and no single pod of it is at fault.
  const kind = fault.suspects[0].kind === 'Silent' ? 'Code' : 'Upstream';
  return {
    ...withFirst(fault, { kind, podUid: null }),
    doubt: `a proxy passes these failures on, and ${why}`,
  };
};

export const FULL_VOLUME_DOUBT = 'a full volume need not fail requests';

/**
 * Adds a full volume of the first suspect to the fault. Some volumes are always full, so this confirms no cause. A
 * confirmed cause or a crash keeps its kind, and gains the volume as its second sign. Any other fault gets the kind
 * `Volume`, and stays in doubt.
 */
export const volumeFull: Check = (fault) => {
  const [{ party, kind, signs }] = fault.suspects;
  const { workload } = party;
  const full = fault.fullClaims?.find(({ workloadUid }) => workloadUid === workload?.uid);
  if (!workload || !full || !['Code', 'Crash', 'Database'].includes(kind)) return undefined;
  const text = `volume ${full.claim} has run out of ${full.what}`;
  const volumeSigns = suspectAt(workload, kind, 1, text).signs;
  const isConfirmed = fault.doubt === null;
  if (isConfirmed || kind === 'Crash')
    return withFirst(fault, { signs: signs.toSpliced(1, 0, ...volumeSigns) });
  const blamed = withFirst(fault, { kind: 'Volume', signs: [...volumeSigns, ...signs] });
  return { ...blamed, doubt: FULL_VOLUME_DOUBT };
};

/** Confirms a rise of requests as the cause, if the analysis has found that the rise explains the fault. */
export const overload: Check = (fault) => {
  const [{ party, signs }] = fault.suspects;
  if (fault.overload === undefined || party.workload === null) return undefined;
  const [before, now] = [fault.overload.before, fault.overload.now].map((rate) =>
    Number(rate.toPrecision(2)),
  );
  const surge = suspectAt(
    party.workload,
    'Surge',
    1,
    `it is overloaded: requests rose from ${before} to ${now} a second, as the ingress controller reports`,
  );
  return { ...fault, doubt: null, suspects: [{ ...surge, signs: [...surge.signs, ...signs] }] };
};

/** Blames the CPU limit for a delay. To its callers, a throttled container can also look like a slow network. */
export const cpuLimit: Check = (fault, { throttlingOf }) => {
  const [{ party, kind, signs }] = fault.suspects;
  if (party.workload === null || (kind !== 'Slow' && kind !== 'Network')) return undefined;
  const text = throttlingOf(party.workload, fault.onsetMs);
  if (text === undefined) return undefined;
  const cpuSigns = suspectAt(party.workload, kind, 1, text).signs;
  return withFirst(fault, { kind: 'Cpu', signs: [...cpuSigns, ...signs] });
};

/** The analysis counts pods, so it mistakes a workload whose pods cannot be created for one that was scaled to zero. */
export const podsMissing: Check = (fault, { state }) => {
  const [{ party, kind }] = fault.suspects;
  const { workload } = party;
  if (kind !== 'Scaling' || workload === null) return undefined;
  if (state.podsOf(workload.uid).some(({ facts }) => !facts.deleting)) return undefined;
  const wantsPods = state
    .workloads(workload.namespace)
    .some(({ ref, desiredReplicas }) => ref.uid === workload.uid && desiredReplicas > 0);
  return wantsPods ? withFirst(fault, { kind: 'Unavailable' }) : undefined;
};

/** Doubts a cause whose ConfigMaps could not be read. A setting may be wrong, which a restart would only spread. */
export const settingsUnread: Check = (fault, { hasUnreadSettings }) =>
  fault.doubt === null && hasUnreadSettings(fault.suspects[0].party.workload?.uid ?? '')
    ? { ...fault, doubt: 'the ConfigMaps of the suspected workload could not be read' }
    : undefined;
