// SPDX-License-Identifier: Apache-2.0
/**
 * Looks at several resolutions at once, so that nobody has to know how fast a leak is: the coarse ones tell of hours
 * and days, the fine one of minutes. Most containers are far from their limit, and cost one glance a minute.
 */

import type { UnixMs } from '../../base/domain/clock.ts';
import { humanDuration } from '../../base/domain/duration.ts';
import { type ContainerFacts, containerKey } from '../../base/domain/entity.ts';
import type { Evidence } from '../../base/domain/evidence.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { ContainerView, KnowledgeView } from '../core/view.ts';
import { chooseMemorySource, isFresh, type MemorySource } from '../windows/memory-source.ts';
import { BurstWatch } from './burst-watch.ts';
import { BROKEN_SHARE, usualHigh } from './earlier-highs.ts';
import { hiddenPeaks } from './hidden-peaks.ts';
import { lastChance, straightRun } from './last-chance.ts';
import { type Case, isContested, Level, MINIMUM_AGE_BUCKETS, type Setting } from './level.ts';
import {
  asOfNow,
  choose,
  figure,
  isUnknown,
  keptInStep,
  type Look,
  pauseBuckets,
  type Subject,
  unlessFallen,
  untilActMs,
} from './look.ts';
import { evidenceOfPace, PACE_POINTS } from './pace.ts';
import { growsOnlyAsPageCache } from './page-cache.ts';
import { evidenceOf, FormerLives, Growth, likeness } from './previous-runs.ts';
import { risingPeaks } from './rising-peaks.ts';
import { soonestEndMs } from './soonest-end.ts';
import { sustainedRise } from './sustained-rise.ts';
import { TemplateHistory } from './template-history.ts';
import {
  asLateAsSafe,
  GLANCE_MS,
  leadMs,
  longestLeadMs,
  neededMs,
  usualReplacementMs,
  within,
  withReplacementTime,
} from './urgency.ts';

/** A window, and the fewest points of it that tell anything. */
interface Rung extends WindowSpec {
  readonly leastPoints: number;
}

/** Twenty minutes by the interval at which most senders send; one figure a minute makes eight points in eight. */
const FINE: Rung = { resolutionMs: 10_000, windowBuckets: 120, leastPoints: 8 };
/**
 * Two hours, a day, and five days: who has a daily wave shows a slow leak only over several days. Each has its first
 * verdict before the finer one is full, so that no life is too long for the one and too short for the other.
 */
const COARSE: readonly Rung[] = [
  { resolutionMs: 60_000, windowBuckets: 120, leastPoints: 12 },
  { resolutionMs: 300_000, windowBuckets: 288, leastPoints: 12 },
  { resolutionMs: 3_600_000, windowBuckets: 120, leastPoints: 12 },
];
/** Which of them tells how high memory usually is. */
const DAY = 1;

/** The end is near when the fastest growth of late reaches the limit within this many needed times. */
const NEAR = 3;
/** A life that is not near its end is looked at again after this share of its age. */
const AGE_SHARE = 0.06;
const LEAST_PAUSE_MS = 60_000;
/** What need not be acted on yet is told this often. */
const TELL_MS = 60_000;
/** What is to be acted on no sooner than this is far away. */
const FAR_MS = 600_000;
/** Lives that have ended are forgotten this often; containers that are gone at once. */
const SWEEP_MS = 600_000;
/** What memory did in this time is its present rise, not an earlier high. */
const PRESENT_MS = 600_000;

/** Each run that leaks passes on this fraction of its predecessors' fastest burst, so that an outlier fades. */
const FADING = 0.9;

/** What is remembered of one life of a container. */
interface Watched {
  readonly facts: ContainerFacts;
  fine: Look | null;
  /** As {@link COARSE}. */
  readonly coarse: (Look | null)[];
  /** What its pace alone says. */
  pace: Look | null;
  /** What its fastest burst says. */
  burst: Look | null;
  told: Look | null;
  readonly bursts: BurstWatch;
  readonly growth: Growth;
}

/**
 * The API server shows only when a pod last became Ready. After a failed probe or a lost node that would make a new pod
 * seem to need far longer than it does, and healthy growth seem urgent.
 */
class FirstStarts {
  #readyAfterMs = new Map<string, number>();

  /** Gives the facts with the shortest time to Ready that was seen of each pod. */
  of(containers: readonly ContainerFacts[]): readonly ContainerFacts[] {
    const known = this.#readyAfterMs;
    this.#readyAfterMs = new Map();
    return containers.map((facts) => {
      const { uid } = facts.ref.pod;
      const readyAfterMs = Math.min(facts.readyAfterMs ?? Infinity, known.get(uid) ?? Infinity);
      if (readyAfterMs === Infinity) return facts;
      this.#readyAfterMs.set(uid, readyAfterMs);
      return readyAfterMs === facts.readyAfterMs ? facts : { ...facts, readyAfterMs };
    });
  }
}

const ageOf = ({ fine: { facts }, nowMs }: Subject): number => nowMs - (facts.startedAtMs ?? nowMs);

/** True when figures arrive, and nobody contradicts them. */
const isHeard = ({ source, nowMs }: Subject): boolean =>
  source !== null &&
  isFresh(source.gauge, nowMs) &&
  !isContested(source.gauge, nowMs, FINE.resolutionMs);

/** True when a coarse view of a life is to be looked at: seldom, and more often towards its end. */
const isDue = ({ resolutionMs }: Rung, last: Look | null, subject: Subject): boolean => {
  if (ageOf(subject) < MINIMUM_AGE_BUCKETS * resolutionMs) return false;
  if (last === null) return true;
  const bytes = subject.source?.gauge.newestValue ?? Number.NaN;
  return subject.nowMs - last.atMs >= pauseBuckets(last, resolutionMs, bytes) * resolutionMs;
};

/** Returns whether the last report on a run called for its replacement. */
const wasDue = ({ told }: Watched): boolean =>
  told?.evidence.firing === true && untilActMs(told, told.atMs) <= 0;

/** True when a coarse view has a verdict. */
const hasLongView = ({ coarse }: Watched): boolean => coarse.some((look) => !isUnknown(look));

/** True when not even a glance is needed before the next telling: the last one found the end far away. */
const mayRest = ({ fine, told, bursts }: Watched, nowMs: UnixMs): boolean => {
  if (fine !== null || told === null || bursts.isBursty) return false;
  const sinceMs = nowMs - told.atMs;
  return sinceMs > 0 && sinceMs < TELL_MS && untilActMs(told, nowMs) > FAR_MS;
};

/**
 * What the longest view that there is has seen before in this life is no growth. Highs are compared with highs, by
 * memory as it is: the floor at mean load may be above all that there ever was.
 */
const excuseBy =
  (longer: ContainerView | undefined, source: MemorySource | null): Case['excuse'] =>
  ({ headroomBytes, highBytes }, fromMs) => {
    const limitBytes = longer?.facts.memoryLimitBytes ?? 0;
    const bytes = Math.min(limitBytes - headroomBytes, highBytes);
    return bytes <= usualHigh(longer, source?.quantity, fromMs) + BROKEN_SHARE * limitBytes
      ? 'noise'
      : null;
  };

/** The detector without a resolution. */
export class Ladder implements BoundDetector {
  readonly resolutionMs = FINE.resolutionMs;
  readonly windowBuckets = FINE.windowBuckets;
  readonly furtherWindows = COARSE;
  readonly analysisIntervalMs = GLANCE_MS;
  readonly #fine: Level;
  readonly #coarse: readonly Level[];
  readonly #horizonMs: number | null;
  readonly #leastBytesPerMs: number;
  readonly #watched = new Map<string, Watched>();
  readonly #former = new FormerLives();
  /** The fastest burst of the runs that leaked. */
  readonly #leaked = new TemplateHistory<number>();
  readonly #firstStarts = new FirstStarts();
  #sweptMs = 0;

  /** `horizonMs`: the time to act within that a person has set; `null`: as late as is safe. */
  constructor(setting: Omit<Setting, 'resolutionMs' | 'leastPoints'>, horizonMs: number | null) {
    this.#fine = new Level({ ...setting, ...FINE });
    this.#coarse = COARSE.map((rung) => new Level({ ...setting, ...rung }));
    this.#horizonMs = horizonMs;
    this.#leastBytesPerMs = setting.minSlopeBytesPerHour / 3_600_000;
  }

  detect(view: KnowledgeView, nowMs: UnixMs): readonly Evidence[] {
    const coarse = COARSE.map(({ resolutionMs }) => view.at(resolutionMs).containers());
    const containers = view.containers();
    const replacementMs = usualReplacementMs(
      this.#firstStarts.of(containers.map(({ facts }) => facts)),
    );
    const keys = new Set<string>();
    const evidence = containers.flatMap((fine, index) => {
      const { pod, container } = fine.facts.ref;
      const key = containerKey(pod.uid, container);
      keys.add(key);
      const watched = this.#watchedOf(key, fine.facts);
      if (mayRest(watched, nowMs)) return [];
      const source = chooseMemorySource(fine, nowMs);
      const subject = {
        fine,
        coarse: coarse.map((each) => each[index] as ContainerView),
        source,
        nowMs,
        neededMs: neededMs(replacementMs, source?.gauge.sampleIntervalMs ?? Number.NaN),
      };
      this.#look(watched, subject);
      return this.#tell(watched, subject);
    });
    if (this.#watched.size > keys.size || Math.abs(nowMs - this.#sweptMs) >= SWEEP_MS) {
      this.#sweptMs = nowMs;
      for (const [key, watched] of this.#watched) {
        if (keys.has(key)) continue;
        this.#watched.delete(key);
        if (wasDue(watched)) this.#noteLeak(watched, nowMs);
      }
      for (const level of [this.#fine, ...this.#coarse]) level.keepOnly(keys);
    }
    return evidence;
  }

  #watchedOf(key: string, facts: ContainerFacts): Watched {
    const present = this.#watched.get(key);
    const isSameLife = present?.facts.restartCount === facts.restartCount;
    // What was found under another limit does not hold.
    if (isSameLife && present.facts.memoryLimitBytes === facts.memoryLimitBytes) return present;
    const killed = facts.lastTermination?.reason === 'OOMKilled' ? facts.lastTermination : null;
    if (present !== undefined && !isSameLife && killed !== null) {
      this.#former.learn(facts, present.growth.bytesPerMs, killed.finishedAtMs);
      this.#noteLeak(present, killed.finishedAtMs);
    }
    const watched = {
      facts,
      fine: null,
      coarse: COARSE.map(() => null),
      pace: null,
      burst: null,
      told: null,
      bursts: new BurstWatch(),
      growth: isSameLife ? present.growth : new Growth(),
    };
    this.#watched.set(key, watched);
    return watched;
  }

  #noteLeak({ facts, bursts }: Watched, atMs: UnixMs): void {
    const bytes = Math.max(bursts.fastestBytes, FADING * (this.#leaked.of(facts) ?? 0));
    this.#leaked.note(facts, bytes, atMs);
  }

  /** Analyses what is due. */
  #look(watched: Watched, subject: Subject): void {
    const { nowMs, fine, source, coarse, neededMs: needed } = subject;
    const urgency =
      this.#horizonMs === null
        ? asLateAsSafe(
            needed,
            fine.facts.memoryLimitBytes ?? 0,
            longestLeadMs(needed, source?.gauge.sampleIntervalMs ?? 0),
          )
        : within(this.#horizonMs, needed);
    if (!isHeard(subject)) {
      // What was found earlier says nothing of now. It is kept for when the figures are back.
      const evidence = this.#fine.judge({ container: fine, source, nowMs, urgency });
      watched.fine = { atMs: nowMs, evidence };
      return;
    }
    for (const [index, container] of coarse.entries()) {
      if (!isDue(COARSE[index] as Rung, watched.coarse[index] ?? null, subject)) continue;
      const evidence = (this.#coarse[index] as Level).judge({
        container,
        nowMs,
        urgency,
        excuse: excuseBy(coarse[index + 1] ?? container, source),
        source: chooseMemorySource(container, nowMs),
      });
      watched.coarse[index] = { atMs: nowMs, evidence };
    }
    if (this.#isFineDue(watched, subject)) {
      const excuse = excuseBy(coarse[DAY], source);
      const evidence = this.#fine.judge({ container: fine, source, nowMs, urgency, excuse });
      watched.fine = { atMs: nowMs, evidence };
    } else if (hasLongView(watched) && !this.#isNear(watched, subject)) {
      // The longer view says all there is to say.
      watched.fine = null;
    }
    this.#lookAtPace(watched, subject, urgency.leastMs);
    const isProven = [watched.fine, ...watched.coarse].some((look) => look?.evidence.firing);
    const known = watched.fine ?? watched.coarse.find((look) => !isUnknown(look));
    const evidence = known
      ? watched.bursts.check(known.evidence, subject, {
          isProven,
          leastBytesPerMs: this.#leastBytesPerMs,
          previousBytes: this.#leaked.of(fine.facts),
        })
      : null;
    watched.burst = evidence === null ? null : { atMs: nowMs, evidence };
  }

  /** Looks at a life by its pace alone: when former ones went the same way, and just before its end. */
  #lookAtPace(watched: Watched, subject: Subject, horizonMs: number): void {
    watched.pace = null;
    const { source, fine, nowMs } = subject;
    if (source === null) return;
    watched.growth.add(source.gauge);
    const known = watched.fine?.evidence;
    if (watched.fine === null || known === undefined) return;
    if (known.firing && untilActMs(keptInStep(watched.fine, source.gauge), nowMs) < 0) return;
    const lesson = this.#former.of(fine.facts);
    const alike = lesson === null ? null : likeness(source.gauge, fine.facts, lesson);
    if (lesson !== null && alike !== null && alike.leftMs <= horizonMs) {
      const about = { lesson, horizonMs, nowMs };
      watched.pace = { atMs: nowMs, evidence: evidenceOf(known, alike, about) };
      return;
    }
    const evidence = this.#lastChance(known, subject);
    if (evidence !== null) watched.pace = { atMs: nowMs, evidence };
  }

  /** Evidence that this is the last chance to replace a pod in time; `null`: it is not. */
  #lastChance(
    known: Evidence,
    { source, fine, coarse, nowMs, neededMs: needed }: Subject,
  ): Evidence | null {
    if (source === null) return null;
    const occasion = {
      nowMs,
      neededMs: needed,
      isProven: known.firing,
      // A proven leak has a prediction of its own, which the newest figures overrule only at the last moment.
      withinMs: known.firing ? leadMs(needed, 0) : needed,
      highBytes: () => usualHigh(coarse[DAY], source.quantity, nowMs - PRESENT_MS),
    };
    const found =
      lastChance(source.gauge, fine.facts, occasion) ??
      straightRun(source.gauge, fine.facts, occasion) ??
      sustainedRise(source.gauge, fine.facts, occasion) ??
      risingPeaks(source.gauge, fine.facts, occasion) ??
      hiddenPeaks(source.gauge, fine.facts, occasion, this.#leaked.of(fine.facts) !== null);
    if (found === null || found.bytesPerMs < this.#leastBytesPerMs) return null;
    if (
      source.resident !== null &&
      growsOnlyAsPageCache(source.resident.buckets, found, PACE_POINTS)
    )
      return null;
    const summary = `memory is higher than ever and rises fast; out of memory in about ${humanDuration(found.leftMs)}`;
    return evidenceOfPace(known, found, { summary, horizonMs: needed, nowMs });
  }

  #isFineDue(watched: Watched, subject: Subject): boolean {
    const { nowMs, source } = subject;
    const { fine } = watched;
    if (fine === null) return !hasLongView(watched) || this.#isNear(watched, subject);
    if (nowMs === fine.atMs) return false;
    // What is missing may have come.
    if (fine.evidence.classification === 'unknown') return true;
    if (this.#isNear(watched, subject)) {
      return (source?.gauge.newestSampleMs ?? 0) > fine.evidence.newestSampleMs;
    }
    if (hasLongView(watched)) return false;
    return nowMs - fine.atMs >= Math.max(LEAST_PAUSE_MS, AGE_SHARE * ageOf(subject));
  }

  /** True when the limit may be reached soon, and while a look that said so must be confirmed or taken back. */
  #isNear({ fine }: Watched, { source, fine: view, nowMs, neededMs: needed }: Subject): boolean {
    if (source === null || view.facts.memoryLimitBytes === null) return false;
    if (fine !== null && figure(fine.evidence, 'confirmations') > 0) return true;
    const horizonMs = Math.max(needed, this.#horizonMs ?? 0);
    return soonestEndMs(source.gauge, view.facts, nowMs) < NEAR * horizonMs;
  }

  /** What is to be told now: nothing when it was told a moment ago and can wait. */
  #tell(watched: Watched, subject: Subject): readonly Evidence[] {
    const { nowMs, source } = subject;
    const { told, fine, coarse, pace, burst } = watched;
    const looks = (isHeard(subject) ? [pace, burst, fine, ...coarse] : [fine])
      .filter((look) => look !== null)
      .map((look) =>
        source === null ? look : keptInStep(unlessFallen(look, source.gauge), source.gauge),
      );
    const look = choose(looks, nowMs);
    if (look === undefined) return [];
    const { firing, classification } = look.evidence;
    const canWait =
      told !== null &&
      told.atMs !== nowMs &&
      firing === told.evidence.firing &&
      classification === told.evidence.classification &&
      nowMs - told.atMs < TELL_MS &&
      !(firing && untilActMs(look, nowMs) <= 0);
    if (canWait) return [];
    const evidence = source === null ? look.evidence : asOfNow(look, source.gauge, nowMs);
    watched.told = { atMs: nowMs, evidence };
    return [withReplacementTime(evidence, subject.neededMs)];
  }
}
