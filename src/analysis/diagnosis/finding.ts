// SPDX-License-Identifier: Apache-2.0
/** The common form of everything that may point to a root cause. */

import type { Sign } from '../../base/domain/diagnosis/disturbance.ts';
import type { FaultKind, Party } from '../../base/domain/diagnosis/fault.ts';
import type { Wording } from '../../base/domain/evidence/observation.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Lookup } from '../../base/domain/telemetry/logs/lookup-errors.ts';
import { ESTABLISHED } from '../../theory/inference/shift.ts';

/**
 * What a finding shows. A `symptom` shows that a service is affected, but not why. `load` is no fault, but can explain
 * one. The others are evidence that the fault is in the service itself.
 */
export type Nature =
  'state' | 'usage' | 'delay' | 'failure' | 'logs' | 'form' | 'release' | 'load' | 'symptom';

/**
 * Which other services could have caused a finding: none; its callees; its callees and callers; or also its neighbours
 * in the namespace, through a shared node or shared data.
 */
export const SCOPES = ['nobody', 'callees', 'callPath', 'neighbours'] as const;

const family = (kind: FaultKind, nature: Nature, scope: (typeof SCOPES)[number]) => ({
  kind,
  nature,
  scope,
});

/** Ordered: of several at one service, the first determines the kind of fault, because it can cause the later ones. */
export const FAMILIES = {
  unavailable: family('Unavailable', 'state', 'nobody'),
  volume: family('Volume', 'state', 'nobody'),
  leak: family('Memory', 'state', 'nobody'),
  crash: family('Crash', 'state', 'callees'),
  repetition: family('Code', 'delay', 'callPath'),
  query: family('SlowQuery', 'delay', 'callPath'),
  pool: family('PoolExhausted', 'delay', 'callPath'),
  throttled: family('Cpu', 'state', 'callPath'),
  selfTime: family('Slow', 'delay', 'neighbours'),
  network: family('Network', 'delay', 'neighbours'),
  ownErrors: family('Code', 'failure', 'callPath'),
  unreachable: family('Upstream', 'failure', 'callPath'),
  refused: family('Database', 'failure', 'callPath'),
  silence: family('Silent', 'failure', 'callPath'),
  backlog: family('Silent', 'failure', 'callees'),
  unready: family('Silent', 'state', 'callPath'),
  lookup: family('Dns', 'failure', 'callPath'),
  remote: family('Upstream', 'delay', 'neighbours'),
  logs: family('Code', 'logs', 'neighbours'),
  form: family('Code', 'form', 'neighbours'),
  lastCall: family('Code', 'form', 'neighbours'),
  regression: family('Rollout', 'release', 'callPath'),
  cpu: family('Cpu', 'usage', 'neighbours'),
  memory: family('Memory', 'usage', 'neighbours'),
  surge: family('Surge', 'load', 'neighbours'),
  failing: family('Code', 'symptom', 'neighbours'),
  slow: family('Slow', 'symptom', 'neighbours'),
  idle: family('Silent', 'symptom', 'neighbours'),
  failedCalls: family('Code', 'symptom', 'neighbours'),
  waiting: family('Slow', 'symptom', 'neighbours'),
} as const;

export type Family = keyof typeof FAMILIES;

/** A deviation from the baseline. Its text is a clause about the service `at`. */
export interface Finding extends Omit<Sign, 'observed'> {
  /** Its topic defaults to its family. */
  readonly wording?: Wording & { readonly topic?: string };
  readonly at: Party;
  readonly family: Family;
  /** Log-likelihood ratio, in nats. */
  readonly evidence: number;
  /** The number of comparisons of which this is the best. */
  readonly among: number;
  readonly onsetMs: UnixMs;
  /** The pods of some of its observations. */
  readonly podUids: readonly string[];
  /** As a multiple of the smallest relevant change; if unset, the change is large. */
  readonly size?: number;
  /** The share of observations that show it, now and in the baseline. */
  readonly share?: number;
  readonly usualShare?: number;
  /** Affected requests per second. */
  readonly perSecond?: number;
  /** The delay added to each affected request. */
  readonly excessMs?: number;
  /** The two ends of the call that it is about. `at` is one of them. */
  readonly call?: { readonly caller: Party; readonly callee: Party };
  /** Its caller may not report on the namespace of `at`. */
  readonly isHearsay?: boolean;
  /** The callee that answered the failed requests with an error code that is no failure, such as 404. */
  readonly rejectedBy?: Party;
  /** Of calls without an answer: most failed in the lookup of their host. */
  readonly lookup?: Lookup;
  /** Evidence, in nats, that it does not follow the newest pods of the reporting service. */
  readonly goodStart?: number;
  /** It comes from a request metric, not from traces. */
  readonly isCounted?: boolean;
  /** Of failing requests: most of them failed because their callers gave up. */
  readonly isAbandoned?: boolean;
  /** Of slow or failing requests: most of them may have waited for a call that never ended. */
  readonly hasOpenCall?: boolean;
  /** Of a container at its CPU limit: it has never been seen below it. */
  readonly isFromStart?: boolean;
  /** It has not been observed recently. */
  readonly isFading?: boolean;
  /** A trigger of some policy reports it. */
  readonly isFiring?: boolean;
}

export const natureOf = ({ family }: Finding): Nature => FAMILIES[family].nature;

export const isSymptom = (finding: Finding): boolean => natureOf(finding) === 'symptom';

/** Evidence that the fault is in the service itself. */
export const isCause = (finding: Finding): boolean =>
  !isSymptom(finding) && natureOf(finding) !== 'load';

/** Too strong to be chance. */
export const isEstablished = ({ evidence }: Finding): boolean => evidence >= ESTABLISHED;

/** Established evidence that the fault is in the service itself. Without it, no cause is named. */
export const isConclusive = (finding: Finding): boolean =>
  isCause(finding) && isEstablished(finding);

/** The evidence, in nats, that chance alone yields when onset and size are fitted. */
const FITTING_BIAS = 3;
/** Strength stops increasing at this size. */
const LARGE = 50;

/** From 0 to 1: how improbable a finding is by chance. */
export const certaintyOf = ({ evidence, among }: Pick<Finding, 'evidence' | 'among'>): number =>
  Math.max(
    0,
    Math.min(1, (evidence - FITTING_BIAS - Math.log(among)) / (ESTABLISHED - FITTING_BIAS)),
  );

/** From 0 to 1: how much a finding stands out. It must be large too, because every system has small real changes all day. */
export const strengthOf = (finding: Finding): number =>
  certaintyOf(finding) * Math.min(1, Math.log1p(finding.size ?? LARGE) / Math.log1p(LARGE));

export const strongest = (findings: readonly Finding[]): number =>
  findings.reduce((most, each) => Math.max(most, strengthOf(each)), 0);

/** The harm that a finding measures: milliseconds lost per second for a delay, else requests per second. */
export const impactOf = ({ perSecond = 0, excessMs = 1 }: Finding): number => perSecond * excessMs;

export const totalImpact = (findings: readonly Finding[]): number =>
  findings.reduce((sum, each) => sum + impactOf(each), 0);

export const only = (
  findings: readonly Finding[],
  ...natures: readonly Nature[]
): readonly Finding[] => findings.filter((each) => natures.includes(natureOf(each)));

export const longestDelayMs = (findings: readonly Finding[]): number =>
  findings.reduce((most, { excessMs = 0 }) => Math.max(most, excessMs), 0);

/** A condition that has lasted this long does not explain a fault that begins now. */
export const LONG_STANDING_MS = 900_000;
/** Timeouts are seldom shorter, so a shorter delay explains no failure. */
export const TIMEOUT_MS = 1_000;
/** Queues amplify delays: one that is this fraction of another may cause all of it. */
export const SIGNIFICANT_PART = 0.25;

const ORDER = Object.keys(FAMILIES);

/** The most informative findings about one service. The first determines the kind of fault. */
export const leading = (findings: readonly Finding[]): readonly Finding[] => {
  const causes = findings.filter(isCause);
  const choices = [causes.filter(isEstablished), causes, findings.filter(isEstablished)];
  const best = choices.find(({ length }) => length > 0) ?? findings;
  const hasFailures = best.some((each) => natureOf(each) === 'failure');
  const leastMs = SIGNIFICANT_PART * Math.max(longestDelayMs(best), hasFailures ? TIMEOUT_MS : 0);
  return best
    .filter(({ excessMs = leastMs }) => excessMs >= leastMs)
    .toSorted(
      (a, b) =>
        ORDER.indexOf(a.family) - ORDER.indexOf(b.family) ||
        impactOf(b) - impactOf(a) ||
        strengthOf(b) - strengthOf(a),
    );
};

/** Onsets closer than this count as simultaneous, because metrics and rare requests are seen late. */
export const SLACK_MS = 90_000;

export const isAfter = (
  effect: Pick<Finding, 'onsetMs'>,
  cause: Pick<Finding, 'onsetMs'>,
): boolean => effect.onsetMs >= cause.onsetMs - SLACK_MS;

export const isTogether = (one: Finding, other: Finding): boolean =>
  isAfter(one, other) && isAfter(other, one);
