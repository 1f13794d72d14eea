// SPDX-License-Identifier: Apache-2.0
/** The common form of everything that may point to a root cause. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { FaultKind, Party, Sign } from '../../base/domain/disturbance.ts';
import { ESTABLISHED } from '../../theory/inference/shift.ts';

/**
 * What a finding shows. A `symptom` says that a party suffers, but not why. `load` is no fault, and only explains one.
 * The others are evidence that the fault is in the party itself.
 */
export type Nature =
  | 'state'
  | 'usage'
  | 'delay'
  | 'failure'
  | 'logs'
  | 'form'
  | 'release'
  | 'load'
  | 'symptom';

/**
 * Which other parties could have brought a finding about: `nobody`; those that the party calls; those and its callers;
 * or also its neighbours in the namespace, through a node or data that they share.
 */
export const SCOPES = ['nobody', 'callees', 'callPath', 'neighbours'] as const;

const family = (kind: FaultKind, nature: Nature, scope: (typeof SCOPES)[number]) => ({
  kind,
  nature,
  scope,
});

/** Of several at one party the first names the kind of fault, because it can bring the later ones about. */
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

/** One of {@link FAMILIES}. */
export type Family = keyof typeof FAMILIES;

/** Something that is not as it was. Its text is a clause about the party `at`. */
export interface Finding extends Sign {
  readonly at: Party;
  readonly family: Family;
  /** Log-likelihood ratio, in nats. */
  readonly evidence: number;
  /** It is the best of so many tries. */
  readonly among: number;
  readonly onsetMs: UnixMs;
  /** The pods of some of its observations. */
  readonly podUids: readonly string[];
  /** How many times the least change that matters it is; missing: it is large. */
  readonly size?: number;
  /** How often it is seen now and was before, as a share of the observations. */
  readonly share?: number;
  readonly usualShare?: number;
  /** Affected requests per second. */
  readonly perSecond?: number;
  /** What it adds to each of them. */
  readonly excessMs?: number;
  /** The two ends of the call that it is about. `at` is one of them. */
  readonly call?: { readonly caller: Party; readonly callee: Party };
  /** The callee that answered the failed requests with an error code that is no failure, such as 404. */
  readonly rejectedBy?: Party;
  /** Evidence that it does not follow the newest pods of the party that reported it, in nats. */
  readonly goodStart?: number;
  /** It comes from a request metric, not from traces. */
  readonly isCounted?: boolean;
  /** Lately it has not shown. */
  readonly isFading?: boolean;
  /** A trigger of some policy reports it. */
  readonly isFiring?: boolean;
}

/** What a finding shows. */
export const natureOf = ({ family }: Finding): Nature => FAMILIES[family].nature;

/** True for what says that a party suffers, but not why. */
export const isSymptom = (finding: Finding): boolean => natureOf(finding) === 'symptom';

/** True for evidence that the fault is in the party itself. */
export const isCause = (finding: Finding): boolean =>
  !isSymptom(finding) && natureOf(finding) !== 'load';

/** True for what chance cannot explain. */
export const isEstablished = ({ evidence }: Finding): boolean => evidence >= ESTABLISHED;

/** What chance alone gives when onset and size are chosen to fit, in nats. */
const OF_FITTING = 3;
/** From this size on, larger says no more. */
const LARGE = 50;

/** From 0 to 1: how improbable a finding is by chance. */
export const certaintyOf = ({ evidence, among }: Finding): number =>
  Math.max(0, Math.min(1, (evidence - OF_FITTING - Math.log(among)) / (ESTABLISHED - OF_FITTING)));

/** From 0 to 1: how much a finding stands out. It must be large too, because every system has small real changes all day. */
export const strengthOf = (finding: Finding): number =>
  certaintyOf(finding) * Math.min(1, Math.log1p(finding.size ?? LARGE) / Math.log1p(LARGE));

/** The strength of the strongest; 0 without any. */
export const strongest = (findings: readonly Finding[]): number =>
  findings.reduce((most, each) => Math.max(most, strengthOf(each)), 0);

/** The harm that a finding measures: milliseconds lost per second for a delay, else requests per second. */
export const impactOf = ({ perSecond = 0, excessMs = 1 }: Finding): number => perSecond * excessMs;

/** The harm of several together. */
export const totalImpact = (findings: readonly Finding[]): number =>
  findings.reduce((sum, each) => sum + impactOf(each), 0);

/** Those of some natures. */
export const only = (
  findings: readonly Finding[],
  ...natures: readonly Nature[]
): readonly Finding[] => findings.filter((each) => natures.includes(natureOf(each)));

/** The longest delay among some findings; 0 without any. */
export const longestDelayMs = (findings: readonly Finding[]): number =>
  findings.reduce((most, { excessMs = 0 }) => Math.max(most, excessMs), 0);

/** What a party has lived with for so long is not why something begins now. */
export const LIVED_WITH_MS = 900_000;
/** Timeouts are seldom shorter, so a shorter delay explains no failure. */
export const TIMEOUT_MS = 1_000;
/** Queues multiply a delay: one that is this part of another may be the reason for all of it. */
export const TELLING_PART = 0.25;

const ORDER = Object.keys(FAMILIES);

/** The findings that say most about one party, first the one that names the kind of fault. */
export const leading = (findings: readonly Finding[]): readonly Finding[] => {
  const causes = findings.filter(isCause);
  const choices = [causes.filter(isEstablished), causes, findings.filter(isEstablished)];
  const best = choices.find(({ length }) => length > 0) ?? findings;
  const hasFailures = best.some((each) => natureOf(each) === 'failure');
  const leastMs = TELLING_PART * Math.max(longestDelayMs(best), hasFailures ? TIMEOUT_MS : 0);
  return best
    .filter(({ excessMs = leastMs }) => excessMs >= leastMs)
    .toSorted(
      (a, b) =>
        ORDER.indexOf(a.family) - ORDER.indexOf(b.family) ||
        impactOf(b) - impactOf(a) ||
        strengthOf(b) - strengthOf(a),
    );
};
