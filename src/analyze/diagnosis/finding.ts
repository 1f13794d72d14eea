// SPDX-License-Identifier: Apache-2.0
/** The common form of all that may speak for a cause, and what is assumed of each family of it. */
import type { UnixMs } from '../../domain/clock.ts';
import type { FaultKind, Party, Sign } from '../../domain/disturbance.ts';
import { ESTABLISHED } from '../../theory/inference/shift.ts';

/** How trouble passes to a caller: it waits, or it gets a wrong answer. */
export const CHANNEL = { time: 0, outcome: 1 } as const;

/** The chances of the model are these orders of magnitude. None is fitted. */
export const CHANCE = {
  usual: 0.9,
  often: 0.3,
  sometimes: 0.1,
  seldom: 0.03,
  hardly: 0.01,
} as const;

const { time, outcome } = CHANNEL;
const { often, sometimes, seldom, hardly } = CHANCE;

const family = (kind: FaultKind, channel: number, ofVictim: number) => ({
  kind,
  channel,
  ofVictim,
});

/**
 * Each with the kind of fault that it tells of, and its chance at a mere victim: 1 is a symptom, which says that
 * somebody suffers and not why. Of several at one party the first names the kind: it may bring the later ones about.
 */
export const FAMILIES = {
  volume: family('Volume', outcome, 0),
  leak: family('Memory', outcome, 0),
  crash: family('Crash', outcome, seldom),
  repetition: family('Code', time, hardly),
  query: family('SlowQuery', time, seldom),
  pool: family('PoolExhausted', time, sometimes),
  cpu: family('Cpu', time, seldom),
  memory: family('Memory', time, sometimes),
  selfTime: family('Slow', time, sometimes),
  network: family('Network', time, sometimes),
  ownErrors: family('Code', outcome, sometimes),
  remote: family('Upstream', time, seldom),
  silence: family('Silent', outcome, often),
  logs: family('Code', outcome, often),
  form: family('Code', outcome, often),
  regression: family('Rollout', outcome, often),
  surge: family('Surge', time, often),
  failing: family('Code', outcome, 1),
  slow: family('Slow', time, 1),
  idle: family('Silent', outcome, 1),
} as const;

/** One of {@link FAMILIES}. */
export type Family = keyof typeof FAMILIES;

/** Something that is not as it was. Its text is a clause about the party `at`. */
export interface Finding extends Sign {
  readonly at: Party;
  readonly family: Family;
  /** Log-likelihood ratio, in nats. */
  readonly evidence: number;
  /** The best of so many tries. */
  readonly among: number;
  readonly onsetMs: UnixMs;
  /** The pods of some of its observations. */
  readonly podUids: readonly string[];
  /** The part of all requests that it hits. */
  readonly share?: number;
  /** How many times the least change that matters it is; missing: it is large. */
  readonly size?: number;
  /** What it adds to a request that it hits. */
  readonly excessMs?: number;
  /** Who saw it, if that is not `at`. */
  readonly caller?: Party;
  /** The database that it is about. */
  readonly database?: Party;
  /** It is of a metric of requests, not of traces. */
  readonly isCounted?: boolean;
  /** Lately it has not shown. */
  readonly isFading?: boolean;
  /** A detector of some policy says so. */
  readonly isFiring?: boolean;
}

/** True for what says that somebody suffers, and not why. */
export const isSymptom = ({ family }: Finding): boolean => FAMILIES[family].ofVictim === 1;

/** True for what is no chance. */
export const isEstablished = ({ evidence }: Finding): boolean => evidence >= ESTABLISHED;

/** What chance alone gives when onset and size are chosen to fit, in nats. */
const OF_FITTING = 3;
/** Of what is not measured by degrees. */
const LARGE = 50;

/**
 * Log of how much likelier something is with a cause than without. Without one it is chance, or one of the real changes
 * that every system has all day; those are taken to get rarer with the square of their size.
 */
export const weightOf = ({
  evidence,
  among,
  size = LARGE,
}: Pick<Finding, 'evidence' | 'among' | 'size'>): number => {
  const weight = evidence - OF_FITTING - Math.log(among);
  return -Math.log(Math.exp(-weight) + CHANCE.often / (1 + size) ** 2);
};
