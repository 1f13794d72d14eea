// SPDX-License-Identifier: Apache-2.0
/**
 * Rises of metrics, weighed by how far they moved and how surely. They order the suspects where no finding is
 * conclusive. A rise carries no evidence, so it establishes nothing and no rule of attribution sees it.
 */

import type { Party } from '../../base/domain/diagnosis/fault.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { latencyText, percent, significant, wholePercent } from '../../base/domain/text/format.ts';
import type { Gauge, RisenLevel } from '../signals/levels.ts';
import type { SignalStore } from '../signals/signal-store.ts';
import type { ShiftedSignal } from '../signals/signals.ts';
import {
  certaintyOf,
  type Family,
  type Finding,
  impactOf,
  isEstablished,
  isSymptom,
  isTogether,
  only,
  strongest,
} from './finding.ts';
import { isHearsay } from './signal-findings.ts';

export interface Rise extends Finding {
  /** The logarithm of the factor by which it rose. */
  readonly height: number;
  /** From 0 to 1. */
  readonly certainty: number;
}

const times =
  (what: string) =>
  ({ height }: RisenLevel): string =>
    `${what} has risen by a factor of ${significant(Math.exp(height), 3)}`;
const level =
  (what: string, unit: (value: number) => string) =>
  ({ value, usual }: RisenLevel): string =>
    `${what} ${unit(value)} instead of ${unit(usual)}`;

const DESCRIPTIONS: Readonly<Record<Gauge, readonly [Family, (risen: RisenLevel) => string]>> = {
  latency: ['slow', level('its mean request takes', latencyText)],
  errors: ['failing', level('its share of failed requests is', percent)],
  cpu: ['cpu', times('its CPU use')],
  throttled: ['cpu', times('the pressure on its CPU limit')],
  memory: ['memory', times('its memory use')],
  disk: ['selfTime', times('its disk traffic')],
  networkErrors: ['network', times('the rate of its network errors')],
  retransmits: ['network', times('the rate of its TCP retransmits')],
  transit: ['network', level('calls to it are in transit for', latencyText)],
};

/** Heights times certainties: the least that is listed, that begins to matter, and at which strength stops increasing. */
const HEIGHT = { least: 0.01, notable: 0.3, most: 5 };
/** Onsets this far apart are half as likely to have one cause. */
const NEAR_MS = 60_000;

/** Added to the shares of traces that lack a log line, like the floor of a level. */
const RARE = 0.05;

const inconclusive = (at: Party) => ({
  at,
  evidence: 0,
  among: 1,
  namespace: at.workload?.namespace,
  traceIds: [],
  podUids: [],
});

export const riseOfLevel = (risen: RisenLevel): Rise => {
  const { service, gauge, onsetMs, height, certainty, perSecond, value, usual } = risen;
  const [family, textOf] = DESCRIPTIONS[gauge];
  return {
    ...inconclusive(service),
    family,
    onsetMs,
    height,
    certainty,
    text: textOf(risen),
    ...(gauge === 'latency' && { perSecond, excessMs: value - usual }),
    ...(gauge === 'errors' && { perSecond: perSecond * (value - usual) }),
  };
};

const riseOfMissingLine = (signal: ShiftedSignal): Rise => {
  const { party, callee = party, operation, step, onsetMs, share, usualShare } = signal;
  return {
    ...inconclusive(callee),
    family: 'form',
    onsetMs,
    height: Math.log((share + RARE) / (usualShare + RARE)),
    certainty: certaintyOf(signal),
    text: `${step} does not follow ${operation} ${wholePercent(share)} of the time instead of ${wholePercent(usualShare)}`,
  };
};

export const risesOf = (
  { parties, levels, logOrder }: SignalStore,
  nowMs: UnixMs,
): readonly Rise[] =>
  [
    ...[...parties.all()].flatMap((service) => levels.risen(service, nowMs)).map(riseOfLevel),
    ...logOrder
      .missing(nowMs)
      .filter((each) => !isHearsay(each))
      .map(riseOfMissingLine),
  ].filter(({ height, certainty }) => height * certainty >= HEIGHT.least);

/** From 0 to 1. */
export const sizeOf = ({ height, certainty }: Rise): number =>
  Math.min(
    1,
    Math.log1p((height * certainty) / HEIGHT.notable) / Math.log1p(HEIGHT.most / HEIGHT.notable),
  );

/** Large and certain enough to be listed even if no service has symptoms. */
export const isClear = ({ height, certainty }: Rise): boolean =>
  height * certainty >= HEIGHT.notable;

const nearness = (one: Finding, other: Finding): number =>
  1 / (1 + ((one.onsetMs - other.onsetMs) / NEAR_MS) ** 2);

const maxOf = <T>(all: readonly T[], measure: (each: T) => number): number =>
  all.reduce((found, each) => Math.max(found, measure(each)), 0);

/** A service, its rises with the largest first, and its findings. */
export interface RisingService {
  readonly party: Party;
  readonly rises: readonly Rise[];
  readonly findings: readonly Finding[];
}

/**
 * Returns how well each rise of a namespace fits the time at which most of its trouble began, from 0 to 1. Every
 * service votes with its largest rise, and with the first trigger that fires for it.
 */
export const timingOf = (services: readonly RisingService[]): ReadonlyMap<Rise, number> => {
  const votes = services.flatMap(({ rises, findings }) => [
    ...rises.slice(0, 1).map((each) => [each, sizeOf(each) ** 2] as const),
    ...findings
      .filter(({ isFiring }) => isFiring)
      .sort((a, b) => a.onsetMs - b.onsetMs)
      .slice(0, 1)
      .map((each) => [each, 1] as const),
  ]);
  const support = services.flatMap(({ rises }) =>
    rises.map(
      (rise) =>
        [rise, votes.reduce((sum, [each, vote]) => sum + vote * nearness(each, rise), 0)] as const,
    ),
  );
  const most = maxOf(support, ([, each]) => each);
  return new Map(support.map(([rise, each]) => [rise, each / most]));
};

/** A service's rises, and those of its transitive callers and callees. */
export interface PlacedRises {
  readonly own: readonly Rise[];
  readonly above: readonly Rise[];
  readonly below: readonly Rise[];
  /** The evidence against the callees whose fault can reach it. */
  readonly causes: readonly Finding[];
  readonly timing: ReadonlyMap<Rise, number>;
  /** The findings that began with it, of its own and of the services near it. */
  readonly near: readonly Finding[];
}

/** Traces follow single requests and metrics do not, so rises count as far as no traces locate the fault. */
export const untraced = ({ near }: PlacedRises): number =>
  1 - strongest(only(near, 'failure', 'delay', 'form').filter(isEstablished));

/** The share of a rise that is left once the findings about its callees are accounted for. */
const notInherited = (rise: Rise, { causes }: PlacedRises): number =>
  isSymptom(rise) ? 1 - strongest(causes.filter((each) => isTogether(each, rise))) : 1;

/** A callee explains as much of a delay or of failures as it loses itself. A slow one also explains timeouts. */
const passedOn = (effect: Rise, cause: Rise): number => {
  if (cause.family === effect.family) return Math.min(1, impactOf(cause) / impactOf(effect) || 0);
  return cause.family === 'slow' ? Math.min(1, sizeOf(cause) / sizeOf(effect)) : 0;
};

/** Its largest rise that no callee explains. */
export const risen = (placed: PlacedRises): number =>
  maxOf(placed.own, (rise) => {
    const { below, timing } = placed;
    const explained = isSymptom(rise)
      ? maxOf(below, (each) => each.certainty * nearness(each, rise) * passedOn(rise, each))
      : 0;
    return sizeOf(rise) * (timing.get(rise) ?? 0) * (1 - explained) * notInherited(rise, placed);
  });

/** Its largest rise that a victim would not show, such as of CPU or memory. */
export const strained = ({ own, timing }: PlacedRises): number =>
  maxOf(own, (rise) => (isSymptom(rise) ? 0 : sizeOf(rise) * (timing.get(rise) ?? 0)));

/** How much its callers' latency or errors rose as it changed. Packet loss has little effect on its own metrics. */
export const felt = (placed: PlacedRises): number =>
  maxOf(
    placed.own,
    (rise) =>
      rise.certainty *
      notInherited(rise, placed) *
      maxOf(placed.above, (each) => (isSymptom(each) ? sizeOf(each) * nearness(each, rise) : 0)),
  );
