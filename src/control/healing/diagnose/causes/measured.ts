// SPDX-License-Identifier: Apache-2.0
/** The checks that complete a ranked fault with what the analysis cannot see. Pure. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Disturbance } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Surroundings } from '../model.ts';
import { suspectAt, withFirst } from './surroundings.ts';
export interface MeasuredInput {
  readonly state: Surroundings['state'];
  /** Describes the container that metrics-server shows at its CPU limit. */
  readonly throttlingOf: (workload: WorkloadRef, sinceMs: UnixMs) => string | undefined;
  readonly hasUnreadSettings: (workloadUid: string) => boolean;
}

type Check = (fault: Disturbance, facts: MeasuredInput) => Disturbance | undefined;

/** The analysis knows a callee by the pods that last answered, which belong to the predecessor of a recreated workload. */
export const recreated: Check = (fault, { state }) => {
  const [{ party }] = fault.suspects;
  const known = party.workload;
  const workload =
    known &&
    state
      .workloads(known.namespace)
      .find(({ ref }) => ref.kind === known.kind && ref.name === known.name)?.ref;
  return !workload || workload.uid === known?.uid
    ? undefined
    : withFirst(fault, { party: { ...party, workload } });
};

/** The fault stays, because nothing else may report it. */
export const proxyPassesOn: Check = (fault) => {
  if (fault.passedOn === undefined) return undefined;
  const why = fault.passedOn.isTrusted
    ? 'no watched route says whose they are'
    : 'they count for its backends only if the chart value prometheus.trustedNamespaces has its namespace';
  const kind = fault.suspects[0].kind === 'Silent' ? 'Code' : 'Upstream';
  return {
    ...withFirst(fault, { kind, podUid: null }),
    doubt: `a proxy passes these failures on, and ${why}`,
  };
};

/** Some volumes are always full, so this confirms no cause, and a confirmed one only gains the evidence. */
export const volumeFull: Check = (fault) => {
  const [
    {
      party: { workload },
      kind,
      signs,
    },
  ] = fault.suspects;
  const full = fault.fullClaims?.find(({ workloadUid }) => workloadUid === workload?.uid);
  if (!workload || !full || !['Code', 'Crash', 'Database'].includes(kind)) return undefined;
  const own = suspectAt(
    workload,
    kind,
    1,
    `volume ${full.claim} has run out of ${full.what}`,
  ).signs;
  return withFirst(
    fault,
    fault.doubt === null || kind === 'Crash'
      ? { signs: signs.toSpliced(1, 0, ...own) }
      : { kind: 'Volume', signs: [...own, ...signs] },
  );
};

export const overload: Check = (fault) => {
  const [{ party, signs }] = fault.suspects;
  if (fault.overload === undefined || party.workload === null) return undefined;
  const [before, now] = [fault.overload.before, fault.overload.now].map((rate) =>
    Number(rate.toPrecision(2)),
  );
  const own = suspectAt(
    party.workload,
    'Surge',
    1,
    `it is overloaded: requests rose from ${before} to ${now} a second, as the ingress controller reports`,
  );
  return { ...fault, doubt: null, suspects: [{ ...own, signs: [...own.signs, ...signs] }] };
};

export const cpuLimit: Check = (fault, { throttlingOf }) => {
  const [
    {
      party: { workload },
      kind,
      signs,
    },
  ] = fault.suspects;
  if (workload === null || (kind !== 'Slow' && kind !== 'Network')) return undefined;
  const text = throttlingOf(workload, fault.onsetMs);
  return text === undefined
    ? undefined
    : withFirst(fault, {
        kind: 'Cpu',
        signs: [...suspectAt(workload, kind, 1, text).signs, ...signs],
      });
};

/** The analysis counts pods, so it takes a workload whose pods cannot be created for one that was scaled to zero. */
export const podsMissing: Check = (fault, { state }) => {
  const [
    {
      party: { workload },
      kind,
    },
  ] = fault.suspects;
  const isMissing =
    kind === 'Scaling' &&
    workload !== null &&
    state.podsOf(workload.uid).every(({ facts }) => facts.deleting) &&
    state
      .workloads(workload.namespace)
      .some(({ ref, desiredReplicas }) => ref.uid === workload.uid && desiredReplicas > 0);
  return isMissing ? withFirst(fault, { kind: 'Unavailable' }) : undefined;
};

/** A restart cannot fix a wrong setting, and may spread it. */
export const settingsUnread: Check = (fault, { hasUnreadSettings }) =>
  fault.doubt === null && hasUnreadSettings(fault.suspects[0].party.workload?.uid ?? '')
    ? { ...fault, doubt: 'the ConfigMaps of the suspected workload could not be read' }
    : undefined;
