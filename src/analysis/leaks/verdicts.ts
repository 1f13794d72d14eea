// SPDX-License-Identifier: Apache-2.0
/**
 * A restarted cache fills again, and a pod may only need more than its limit, so a restart proves no leak. Before a
 * template is restarted a second time, a pod runs on to show whether its memory levels off (plateaus.ts). This wraps the
 * analysis of one workload, keeps the answer for each template (templates.ts), and adds measures to the evidence:
 *
 * - `untested`: the template is not known to leak.
 * - `runsUntilMs`: until this time the pod may stay beside its replacement.
 * - `plateauBytes`: the template needs a higher limit. Its memory levels off here, and growth up to that does not fire.
 * - `reachedLimit`: a pod of the template has been killed, or has used up its room.
 * - `unprovenRestarts`: so many of its pods were restarted without an answer that the next restart needs approval.
 */
import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { wholeMib } from '../../base/domain/text/format.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
import { chooseMemorySource } from '../windows/memory-source.ts';
import { isDue, measureOf, withMeasures } from './evaluation.ts';
import { evidenceInRoom, forecastInRoom, hasPassed } from './in-room.ts';
import { memoryOf, type Step } from './near-limit.ts';
import {
  hasOutgrown,
  isDetached,
  isNear,
  noteCourse,
  noteLevel,
  type Queue,
  queueOf,
  type Run,
  startRun,
  timeBesideSpare,
} from './plateaus.ts';
import {
  hasFailedInRoom,
  MAX_TEMPLATES,
  noteRestart,
  refute,
  savedTemplates,
  seriesOf,
  stateOf,
  type Template,
  type TemplateState,
  wasKilledUnder,
} from './templates.ts';
import { usualReplacementMs } from './urgency.ts';
import { keyOf, Wrapper } from './wrapper.ts';

interface Settings {
  /** The policy has a `resize` step. Otherwise a raised limit counts as the pod's own. */
  readonly givesRoom: boolean;
  /** The user has set when to act, so only room is a test. */
  readonly isTimed: boolean;
}

/** One evaluation of the workload. */
interface Round extends Settings {
  readonly nowMs: UnixMs;
  readonly replacementMs: number;
  /** The pods that stay, whether they leak or not. */
  readonly replicas: number;
  readonly isReplacing: boolean;
}

const templateKey = ({ templateHash, ref }: ContainerFacts): string =>
  `${templateHash}/${ref.container}`;
const stays = (facts: ContainerFacts): boolean => !facts.podLeaving && !isDetached(facts);

const asBounded = (evidence: Evidence, { plateauBytes = 0, limitBytes }: Template): Evidence =>
  evidence.classification === 'unknown'
    ? evidence
    : {
        ...withMeasures(evidence, { confirmations: 0, plateauBytes }),
        classification: 'cache-bounded',
        firing: false,
        summary: `the memory of container ${evidence.subject.container} levels off at ${wholeMib(plateauBytes)}${plateauBytes > limitBytes ? ', above its limit' : ''} of ${wholeMib(limitBytes)}, like a cache, so it is not restarted below that. To leave room for peaks, raise its limit to ${wholeMib(Math.max(1.25 * plateauBytes, 1.1 * limitBytes))} or make it use less`,
      };

/** In its room, a pod is replaced as late as is safe, whatever horizon the user has set. */
const withUsualHorizon = (evidence: Evidence): Evidence =>
  evidence.firing
    ? withMeasures(evidence, { horizonMs: 2 * measureOf(evidence, 'replacementMs') })
    : evidence;

interface Member {
  readonly container: ContainerView;
  readonly run: Run | undefined;
  /** Only with room and usable samples. */
  readonly step: Step | undefined;
}

const ownEvidence = (
  newest: Evidence,
  { run, step }: Member,
  state: TemplateState,
  nowMs: UnixMs,
) => {
  if (!run?.hasRoom) return newest;
  if (step) return evidenceInRoom(run, step, state);
  const unseenMs = nowMs - run.seenAtMs;
  return withMeasures(newest, { originalLimitBytes: run.template.limitBytes, unseenMs });
};

const isProven = ({ container, run }: Member, template: Template): boolean =>
  hasOutgrown(run) || wasKilledUnder(template, container.facts.memoryLimitBytes ?? 0);

/** A failure under the original limit leaves the test with room to be made. */
const awaitsRoomTest = ({ container, run }: Member, template: Template): boolean =>
  !run?.hasRoom && !hasFailedInRoom(template) && !('failsOnPlateau' in container.facts);

const verdictOn = (newest: Evidence, member: Member, template: Template, round: Round & Queue) => {
  const [{ container, run }, { facts }, { nowMs }] = [member, member.container, round];
  const state = stateOf(template, facts, nowMs);
  const evidence = ownEvidence(newest, member, state, nowMs);
  if (state === 'NeedsHigherLimit') return asBounded(evidence, template);
  const series = { ...seriesOf(template, round.replicas) };
  if (state === 'Leaks' || run === undefined)
    return withMeasures(evidence, {
      ...(state === 'Leaks' && isProven(member, template) ? { reachedLimit: 1 } : series),
      ...(round.givesRoom && awaitsRoomTest(member, template) && { untested: 1 }),
    });
  // Its own restart may begin before the next evaluation.
  const isNext = state === 'RestartedOnce' || (round.isReplacing && !isDetached(facts));
  const isTested = isNext && !run.isExempt && (evidence.firing || run.near);
  return withMeasures(evidence, {
    ...series,
    untested: 1,
    ...(isTested && timeBesideSpare(run, container, round, nowMs)),
    ...(isTested && hasOutgrown(run) && isDue(evidence) && { reachedLimit: 1 }),
  });
};

export class Verdicts extends Wrapper implements BoundDetector {
  readonly #settings: Settings;
  readonly #templates = new Map<string, Template>();
  readonly #runs = new Map<string, Run>();

  constructor(trend: BoundDetector, settings: Settings) {
    super(trend);
    this.#settings = settings;
  }

  override save(): unknown {
    return this.#templates.size === 0 ? undefined : [...this.#templates];
  }

  override restore(saved: unknown): void {
    for (const [key, template] of savedTemplates.parse(saved)) {
      const merged = Object.assign(this.#templates.get(key) ?? {}, template);
      setNewest(this.#templates, key, merged, MAX_TEMPLATES);
    }
  }

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const found = this.analysis.detect(view, nowMs);
    const isIdle = this.#templates.size + this.#runs.size === 0;
    const facts = view.containers().map((each) => each.facts);
    if (isIdle && !found.some(({ firing }) => firing) && !facts.some(this.#hasRoom)) return found;
    const fresh = new Map(found.map((each) => [keyOf(each.subject), each]));
    const round = {
      ...this.#settings,
      nowMs,
      replacementMs: usualReplacementMs(facts),
      replicas: new Set(facts.filter(stays).map(({ ref }) => ref.pod.uid)).size,
      isReplacing: facts.some(isDetached),
    };
    this.#sweep(new Map(facts.map((each) => [keyOf(each.ref), each])), nowMs);
    const members = view.containers().map((container) => {
      const trend = fresh.get(keyOf(container.facts.ref));
      const run = this.#runOf(container.facts, trend, nowMs);
      const step = run && this.#follow(run, container, round);
      const template = run?.template ?? this.#templates.get(templateKey(container.facts));
      return { container, run, step, template, trend, evidence: run?.newest ?? trend };
    });
    // Afterwards, so that one pod's plateau never hides another that grows beyond it.
    for (const { container, step, template } of members) {
      if (!template) continue;
      const gauge = step?.memory.resident ?? chooseMemorySource(container, nowMs)?.gauge;
      refute(template, container.facts, gauge?.newestValue);
    }
    const staying = members.filter(({ container }) => stays(container.facts));
    const queue = queueOf(staying, nowMs);
    return members.flatMap((member) => {
      const { run, template, trend, evidence } = member;
      // The trend is silent while nothing is due, but a pod that runs on needs its time renewed.
      const runsOn = run && (run.hasRoom || (nowMs < run.untilMs && run.untilMs < Infinity));
      if (!evidence || !(trend || runsOn)) return [];
      return template ? verdictOn(evidence, member, template, { ...round, ...queue }) : evidence;
    });
  }

  readonly #hasRoom = ({ originalLimitBytes }: ContainerFacts): boolean =>
    this.#settings.givesRoom && originalLimitBytes !== undefined;

  #sweep(present: ReadonlyMap<string, ContainerFacts>, nowMs: UnixMs): void {
    for (const [key, run] of this.#runs) {
      const { template, facts: before, newest, near, untilMs } = run;
      const facts = present.get(key);
      if (facts !== undefined) refute(template, facts);
      if (facts?.restartCount === before.restartCount && !facts.podLeaving) continue;
      this.#runs.delete(key);
      const wasTested = !run.isExempt && stateOf(template, before, nowMs) === 'RestartedOnce';
      const usedUpRoom = hasOutgrown(run) && wasTested && near !== undefined && isNear(near);
      // The next pod of the same wave may yet level off.
      const isLast = [...this.#runs.values()].every((other) => other.near === undefined);
      if (usedUpRoom || (untilMs <= nowMs && isLast))
        Object.assign(template, { testedAtMs: nowMs, testedAtBytes: before.memoryLimitBytes });
      // An approved restart can be over before it is due, and between two evaluations.
      if (near !== undefined || newest.firing || run.isExempt)
        noteRestart(template, nowMs - before.podCreatedAtMs, run.neededBytes);
    }
  }

  #runOf(facts: ContainerFacts, trend: Evidence | undefined, nowMs: UnixMs): Run | undefined {
    const [known, hasRoom] = [this.#runs.get(keyOf(facts.ref)), this.#hasRoom(facts)];
    const newest = trend ?? known?.trend;
    if (known?.facts.memoryLimitBytes === facts.memoryLimitBytes && known.hasRoom === hasRoom)
      return Object.assign(known, { trend: newest });
    this.#runs.delete(keyOf(facts.ref));
    const limitBytes = facts.originalLimitBytes ?? facts.memoryLimitBytes;
    // A declared ceiling already says where healthy growth ends.
    const isTestable = !this.#settings.isTimed && !facts.heapCeiling && !isDetached(facts);
    if (!newest || !limitBytes || facts.podLeaving || !(hasRoom || (newest.firing && isTestable)))
      return undefined;
    const template = known?.template ??
      this.#templates.get(templateKey(facts)) ?? {
        limitBytes,
        wasRestarted: false,
        hasReachedLimit: false,
      };
    if (!isDetached(facts)) setNewest(this.#templates, templateKey(facts), template, MAX_TEMPLATES);
    const run = startRun({ template, facts, hasRoom, trend: newest, seenAtMs: nowMs });
    this.#runs.set(keyOf(facts.ref), run);
    return run;
  }

  /** Takes the newest samples of a run. Returns them if it has room, and they are usable. */
  #follow(run: Run, container: ContainerView, round: Round): Step | undefined {
    const [{ facts }, { nowMs, replacementMs }] = [container, round];
    const memory = run.hasRoom ? memoryOf(container, nowMs) : null;
    const known = this.#settings.isTimed ? withUsualHorizon(run.trend) : run.trend;
    const step = memory ? { facts, memory, known, replacementMs } : undefined;
    run.newest = step ? forecastInRoom(run, step, round.replicas) : run.trend;
    if (step) run.seenAtMs = nowMs;
    if (step && hasPassed(run, step)) run.template.firstPodUid ??= facts.ref.pod.uid;
    noteCourse(run, container, nowMs);
    const source = run.hasRoom ? memory : run.near && chooseMemorySource(container, nowMs);
    if (source) noteLevel(run, facts, source);
    return step;
  }
}
