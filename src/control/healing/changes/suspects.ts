// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the changes that may have caused a fault. Something has always changed recently, so a change counts only if it
 * took effect just before the fault, reaches where the fault is, and can cause that kind of fault. Pure.
 */

import {
  type ChangeKind,
  isOwnChange,
  isRestartOnly,
  type ObjectName,
  type ObservedChange,
  type WorkloadChange,
} from '../../../base/domain/change.ts';
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { WorkloadRef } from '../../../base/domain/entity.ts';
import { isOfProgram, type OutageReason } from '../../../base/domain/outage.ts';

/** The kind of fault that is diagnosed, and what was seen of it. */
export interface Fault {
  readonly onsetMs: UnixMs;
  readonly detectedMs: UnixMs;
  readonly kind: string;
  readonly isConfirmed: boolean;
  /** The verdict on the release of its cause, if that is a suspect. */
  readonly release: string | undefined;
  /** Why Kubernetes says that its cause is unavailable. */
  readonly outage: { readonly reason: string; readonly service?: string | undefined } | undefined;
  readonly detectors: readonly string[];
  readonly isLoginRefused: boolean;
  readonly isUnreachable: boolean;
  /** The names of hosts, objects and flags that its evidence quotes. */
  readonly quoted: ReadonlySet<string>;
}

/**
 * Where a workload is in a fault. `caller` and `callee` are next to the cause, `affected` has a symptom further up, and
 * nothing is known to connect `other` with it.
 */
export type Role = 'cause' | 'caller' | 'callee' | 'affected' | 'other';

export interface Candidate {
  readonly change: WorkloadChange;
  /** Only the name is left of a deleted one. */
  readonly workload: WorkloadRef | (ObjectName & { readonly uid?: undefined });
  readonly role: Role;
}

/** `possible` is shown beside the diagnosis, `likely` becomes its cause, and `certain` also confirms it. */
export const FIT = { none: 0, possible: 1, likely: 2, certain: 3 } as const;

export interface Suspect extends Candidate {
  readonly fit: number;
}

/** How long before the onset a change counts. Open connections outlive a Service, and the rule that allowed them. */
export const BEFORE_MS = { usual: 180_000, connections: 600_000 } as const;
/** Clocks differ. An onset in counted requests is the start of a rate's window, which may span two scrapes of a minute. */
const AFTER_MS = { clocks: 5_000, undetected: 60_000, counted: 150_000 } as const;
const MAX_SUSPECTS = 3;

export type FaultTimes = Pick<Fault, 'onsetMs' | 'detectedMs'> & Partial<Pick<Fault, 'detectors'>>;

/** The latest time at which a change counts as made before a fault. */
export const latestMs = ({ onsetMs, detectedMs, detectors }: FaultTimes): UnixMs => {
  if (detectedMs < onsetMs) return onsetMs + AFTER_MS.clocks;
  const isCounted = detectors?.every((each) => each === 'ErrorRate' || each === 'Latency');
  return Math.min(onsetMs + (isCounted ? AFTER_MS.counted : AFTER_MS.undetected), detectedMs);
};

const isLoadedJustBefore = ({ loadedMs = Infinity }: WorkloadChange, fault: Fault): boolean =>
  loadedMs >= fault.onsetMs - BEFORE_MS.usual && loadedMs <= latestMs(fault);

const isJustBefore = (change: WorkloadChange, fault: Fault): boolean => {
  const { kind, atMs, lagMs } = change;
  const beforeMs =
    kind === 'Service' || kind === 'NetworkPolicy' ? BEFORE_MS.connections : BEFORE_MS.usual;
  const needsStart = kind === 'ConfigMap' && lagMs === undefined;
  return (
    isLoadedJustBefore(change, fault) ||
    (!needsStart && atMs + (lagMs ?? 0) >= fault.onsetMs - beforeMs)
  );
};

const touches = ({ fields }: WorkloadChange, paths: RegExp): boolean =>
  fields.some(({ path }) => paths.test(path));

/** It has changed something, or may have. */
export const isEdit = ({ operation, fields }: ObservedChange): boolean =>
  operation !== 'Created' && (operation !== 'Recreated' || fields.length > 0);

const replicasOf = ({ fields: [field] }: WorkloadChange) => ({
  from: Number(field?.from),
  to: Number(field?.to),
});

type Explains = (change: WorkloadChange, fault: Fault) => boolean;

const template =
  (paths: RegExp): Explains =>
  (change) =>
    change.kind === 'Template' && touches(change, paths);
const node =
  (paths: RegExp): Explains =>
  ({ kind, fields }) =>
    kind === 'Node' && fields.some(({ path, how }) => how !== 'removed' && paths.test(path));
const quota: Explains = ({ kind, operation, object }, { quoted, outage }) =>
  kind === 'Quota' &&
  operation !== 'Deleted' &&
  (object.kind === 'LimitRange' ? outage?.reason !== 'QuotaExceeded' : quoted.has(object.name));
const scaledUp: Explains = (change) =>
  change.kind === 'Replicas' && replicasOf(change).to > replicasOf(change).from;
const service: Explains = (change, { outage }) =>
  change.kind === 'Service' && change.object.name === outage?.service && isEdit(change);
const missingConfigMap: Explains = (change, { quoted }) =>
  change.kind === 'ConfigMap' && isEdit(change) && quoted.has(change.object.name);
const placement = template(
  /nodeSelector|nodeName|affinity|tolerations|topology|scheduler|resources|ports|volumes/,
);

/** What can lead to each reason that Kubernetes gives for an outage. */
const OF_OUTAGES: Readonly<Record<string, readonly Explains[]>> = {
  QuotaExceeded: [quota, template(/resources/), scaledUp],
  ServiceAccountMissing: [template(/serviceAccount/)],
  PodsNotCreated: [quota, template(/template\.spec|labels/)],
  ClaimUnbound: [template(/volumes/)],
  NoCapacity: [placement, scaledUp, node(/./)],
  NodesCordoned: [node(/unschedulable/), placement],
  AffinityUnmet: [placement, scaledUp, node(/./)],
  TaintNotTolerated: [node(/taints/), placement],
  Unschedulable: [placement, node(/./)],
  NotScheduled: [template(/scheduler/)],
  VolumeUnavailable: [template(/volume/)],
  ServiceProtocol: [service, template(/ports/)],
  RouteBackend: [service, (change) => change.kind === 'Route' && touches(change, /backends/)],
  ImageUnavailable: [template(/image/)],
  ConfigMissing: [missingConfigMap, template(/\.env|volume/)],
  ContainerNotCreated: [missingConfigMap, template(/template\.spec/)],
  ProbePort: [template(/Probe|ports/)],
  Evicted: [node(/NoExecute/), template(/resources|volumes/)],
  JobFailed: [template(/./)],
  ServiceSelector: [service, template(/labels/)],
  ServicePort: [service, template(/ports/)],
} satisfies Partial<Record<OutageReason, readonly Explains[]>>;

/** A quota or a taint does nothing until a pod is replaced, so an old one is a suspect too. */
const fitOfOutage = ({ change, role }: Candidate, fault: Fault, reason: string): number => {
  const explains = role === 'cause' && OF_OUTAGES[reason]?.some((each) => each(change, fault));
  if (!explains) return FIT.none;
  if (!isJustBefore(change, fault)) return change.kind === 'Replicas' ? FIT.none : FIT.possible;
  // More replicas only show what another change has broken, if there is one.
  return change.kind === 'Replicas' ? FIT.likely : FIT.certain;
};

/** Calls do not arrive, though nothing says that the callee is down. */
const isOfConnections = ({ kind, outage, isUnreachable, detectors }: Fault): boolean => {
  if (outage !== undefined) return false;
  if (kind === 'Database') return isUnreachable;
  // These are also the kinds of calls that are only slow.
  if (kind === 'Upstream' || kind === 'Network')
    return isUnreachable || detectors.includes('ErrorRate');
  return kind === 'Silent' || kind === 'Dns';
};

/** The program fails, and nothing shows why: it may be on a call that has no span. */
const isUnexplained = ({ kind, isConfirmed, outage }: Fault): boolean =>
  outage?.reason !== 'OOMKilled' &&
  (!isConfirmed || outage !== undefined || ['Code', 'Crash', 'Slow', 'Unavailable'].includes(kind));

/** Without traces, what a workload depends on is unknown. A program that cannot reach it may exit, or fail its probe. */
const mayBeAnywhere = ({ isConfirmed, outage }: Fault): boolean =>
  !isConfirmed || ['Crashing', 'KilledByProbe', 'NotReady'].includes(outage?.reason ?? '');

/** A caller with a wrong address or password makes its callee look broken. */
const mayMisdial = ({ role }: Candidate, fault: Fault): boolean =>
  role === 'caller' && (isOfConnections(fault) || fault.isLoginRefused);

const isFlagFile = ({ change, workload }: Candidate): boolean =>
  /flag|feature|toggle/i.test(
    [change.object.name, workload.name, ...change.fields.map(({ path }) => path)].join(),
  );

const possibleIf = (condition: boolean): number => (condition ? FIT.possible : FIT.none);

/** The analysis blames a recent release for missing pods too. */
const lacksPods: Explains = (change, { kind, outage }) =>
  outage === undefined &&
  (['Unavailable', 'Scaling'].includes(kind) || (kind === 'Rollout' && change.kind === 'Replicas'));

/** Of a change after which no call to a workload can succeed. */
const fitOfRemoval = ({ change, role, workload }: Candidate, fault: Fault): number => {
  // A workload's own name is in all evidence about it.
  const isCalled =
    role === 'cause'
      ? change.object.name === workload.name
      : role !== 'caller' && role !== 'affected' && fault.quoted.has(change.object.name);
  const isUnanswered = isOfConnections(fault) || (role === 'cause' && lacksPods(change, fault));
  if (isUnanswered && isCalled) return FIT.certain;
  if (role === 'cause') return isUnanswered ? FIT.likely : possibleIf(!fault.isConfirmed);
  if (isCalled && isUnexplained(fault)) return FIT.likely;
  if (role === 'callee') return possibleIf(isUnanswered || isUnexplained(fault));
  return possibleIf(role !== 'caller' && mayBeAnywhere(fault));
};

/** @param all the changes just before the fault */
type Rule = (candidate: Candidate, fault: Fault, all: readonly Candidate[]) => number;

const ofFlag: Rule = ({ role, change }, fault) => {
  if (role === 'cause' && fault.kind === 'Configuration') return FIT.likely;
  return possibleIf(fault.quoted.has(change.object.name));
};

const ofOwnConfigMap: Rule = ({ change }, fault, all) => {
  const isReadByNewPods =
    isLoadedJustBefore(change, fault) &&
    all.some((each) => each.role === 'cause' && each.change.kind === 'Template');
  if (fault.kind === 'Configuration' || isReadByNewPods) return FIT.likely;
  // A container that crashes reads an old edit too, after the fault has begun.
  const isRecent = change.atMs >= fault.onsetMs - BEFORE_MS.usual;
  return fault.outage !== undefined && isRecent
    ? FIT.likely
    : possibleIf(isUnexplained(fault) || fault.kind === 'Rollout');
};

const RULES: Readonly<Record<ChangeKind, Rule>> = {
  Template: (candidate, fault) => {
    const { change, role } = candidate;
    if (change.operation === 'Deleted') return fitOfRemoval(candidate, fault);
    if (isRestartOnly(change)) return FIT.none;
    if (role !== 'cause')
      return possibleIf(
        mayMisdial(candidate, fault) && touches(change, /\.env|args|command|dns|host|labels/),
      );
    if (fault.outage !== undefined) return FIT.likely;
    // The analysis weighs releases, and has not blamed this one. But it sees none in a new workload.
    return possibleIf(
      (!fault.isConfirmed && (fault.kind !== 'Slow' || touches(change, /resources|\.env/))) ||
        change.operation === 'Recreated' ||
        (isOfConnections(fault) && touches(change, /\.env|args|dns|host|ports/)),
    );
  },
  Replicas: (candidate, fault) => {
    const { from, to } = replicasOf(candidate.change);
    if (to === 0) return fitOfRemoval(candidate, fault);
    return to < from && candidate.role === 'cause' && fault.kind === 'Scaling'
      ? FIT.likely
      : FIT.none;
  },
  ConfigMap: (candidate, fault, all) => {
    if (!isEdit(candidate.change)) return FIT.none;
    if (candidate.role === 'cause') return ofOwnConfigMap(candidate, fault, all);
    if (mayMisdial(candidate, fault)) return FIT.possible;
    if (!isFlagFile(candidate)) return possibleIf(candidate.role !== 'other' && !fault.isConfirmed);
    // A flag server has no fault itself.
    const flags = all
      .filter(({ change }) => change.kind === 'Flag')
      .map((each) => ofFlag(each, fault, all));
    return Math.max(...flags, possibleIf(candidate.role === 'callee' || isUnexplained(fault)));
  },
  Flag: ofFlag,
  Service: (candidate, fault) => {
    const { change } = candidate;
    if (change.operation === 'Deleted') return fitOfRemoval(candidate, fault);
    const isRouting = touches(change, /selector|ports|type|externalName|TrafficPolicy/);
    return isRouting ? Math.min(FIT.likely, fitOfRemoval(candidate, fault)) : FIT.none;
  },
  Route: ({ change, role }, fault) => {
    if (!isEdit(change) || fault.outage !== undefined) return FIT.none;
    const hasLostRequests = fault.detectors.includes('RequestRate') && role !== 'other';
    return possibleIf(
      hasLostRequests || !fault.isConfirmed || (role !== 'other' && isOfConnections(fault)),
    );
  },
  NetworkPolicy: ({ role, change }, fault) => {
    if (role === 'other' || role === 'affected') return possibleIf(mayBeAnywhere(fault));
    const isClose = change.atMs >= fault.onsetMs - BEFORE_MS.usual && role !== 'callee';
    if (isOfConnections(fault)) return isClose ? FIT.likely : FIT.possible;
    return possibleIf(
      mayBeAnywhere(fault) ||
        ['Database', 'Slow', 'PoolExhausted'].includes(fault.kind) ||
        fault.isUnreachable,
    );
  },
  // Its defaults become the limits of new pods.
  Quota: ({ change, role }, { kind }) =>
    possibleIf(
      role === 'cause' && change.object.kind === 'LimitRange' && ['Memory', 'Cpu'].includes(kind),
    ),
  Node: ({ change, role }, fault) =>
    possibleIf(role === 'cause' && fault.kind === 'Unavailable' && node(/./)(change, fault)),
};

const fitOf: Rule = (candidate, fault, recent) => {
  const { change, role } = candidate;
  const { kind, release, outage } = fault;
  if (['Node', 'Zone', 'Surge'].includes(kind) || outage?.reason === 'NodeLost') return FIT.none;
  const ofOutage =
    outage && !isOfProgram(outage.reason)
      ? fitOfOutage(candidate, fault, outage.reason)
      : undefined;
  if (
    role === 'cause' &&
    change.kind === 'Template' &&
    (kind === 'Rollout' || release !== undefined)
  ) {
    if (release === 'Cause') return FIT.certain;
    return isRestartOnly(change) ? FIT.none : Math.max(FIT.likely, ofOutage ?? FIT.none);
  }
  return (
    ofOutage ??
    (recent.includes(candidate) ? RULES[change.kind](candidate, fault, recent) : FIT.none)
  );
};

/** A deletion is replaced by a recreation, a field by its next change, and a release that has served for a while by the next. */
const isSuperseded = ({ change }: Candidate, all: readonly Candidate[]): boolean =>
  all.some(
    ({ change: later }) =>
      later.atMs > change.atMs &&
      later.kind === change.kind &&
      later.object.kind === change.object.kind &&
      later.object.name === change.object.name &&
      (change.operation !== 'Created' || later.operation === 'Deleted') &&
      ((change.kind === 'Template' && later.atMs - change.atMs > BEFORE_MS.usual) ||
        change.fields.every(({ path }) => later.fields.some((each) => each.path === path))),
  );

/** Returns those that fit best, the last before the onset first. @param candidates made before the fault, those at its cause first */
export const suspectsOf = (candidates: readonly Candidate[], fault: Fault): readonly Suspect[] => {
  // A quick fix may come before the detection. But the gap in a recreation is not the fault that lasts.
  const settled = candidates.filter(
    ({ change }) =>
      change.atMs <= fault.onsetMs || (change.operation === 'Recreated' && isEdit(change)),
  );
  const standing = candidates.filter(
    (each) => !isOwnChange(each.change) && !isSuperseded(each, settled),
  );
  const recent = standing.filter(({ change }) => isJustBefore(change, fault));
  const rated = standing.map((each) => ({ ...each, fit: fitOf(each, fault, recent) }));
  const best = Math.max(FIT.possible, ...rated.map(({ fit }) => fit));
  const distance = ({ change }: Candidate): number =>
    Math.abs(change.atMs - fault.onsetMs) + (change.atMs > fault.onsetMs ? BEFORE_MS.usual : 0);
  const fitting = rated.filter(({ fit }) => fit === best).sort((a, b) => distance(a) - distance(b));
  return [
    ...Map.groupBy(fitting, ({ change: { object } }) => `${object.kind}/${object.name}`).values(),
  ]
    .flatMap((same) => same.slice(0, 1))
    .slice(0, MAX_SUSPECTS);
};
