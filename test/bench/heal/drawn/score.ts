// SPDX-License-Identifier: Apache-2.0
// Scores a recorded run. The rules are in docs/healing-benchmark.md. Pure.
import { harmIn, recoveryOf, troubleIn } from '../observation.ts';
import type { Message } from '../receivers.ts';
import { isOperation } from './draw.ts';
import { gradeCase, isCurrent } from './grade.ts';
import { actionsOf, isTroubledAt, owns, type Played, type Recording } from './recording.ts';
import { answersOf } from './truth.ts';

type Action = ReturnType<typeof actionsOf>[number];

/** A trial of three replicas takes about this long from its first step to the recovery. */
const EFFECT_SECONDS = 180;
/** A fault that fails some requests may have failed its last one shortly before the fix. */
const EARLY_SECONDS = 10;
const PAGE_SECONDS = 60;

interface PagerEvent {
  readonly dedup_key: string;
  readonly payload?: { readonly group: string; readonly component: string };
}

/** One page lasts from its first trigger until it is resolved. */
const pagesIn = (messages: readonly Message[]) => {
  const pages: {
    key: string;
    namespace: string;
    workload: string;
    fromMs: number;
    untilMs: number;
  }[] = [];
  for (const { time, body } of messages.filter(({ receiver }) => receiver === 'pager')) {
    const { dedup_key: key, payload } = body as PagerEvent;
    const open = pages.find((each) => each.key === key && each.untilMs === Infinity);
    if (open && !payload) open.untilMs = Date.parse(time);
    if (!open && payload)
      pages.push({
        key,
        namespace: payload.group,
        workload: payload.component,
        fromMs: Date.parse(time),
        untilMs: Infinity,
      });
  }
  return pages;
};

/** The seconds of harm. Failures up to ten seconds apart count as one stretch. */
const harmedSeconds = (played: Played): number[] =>
  [
    ...new Set(
      harmIn(played)
        .filter((at) => at >= 0)
        .map(Math.floor),
    ),
  ].flatMap((at, index, all) => {
    const gap = (all[index + 1] ?? Infinity) - at;
    return Array.from({ length: gap <= 10 ? gap : 1 }, (_, offset) => at + offset);
  });

const typeOf = ({ action }: Action): string => Object.keys(action.spec.action).join();
const isRequest = ({ requestedAt }: Action): boolean => requestedAt !== undefined;
const beganAt = ({ requestedAt, actedAt }: Action): number => requestedAt ?? actedAt ?? Infinity;
const textOf = (each: Action): string => `${typeOf(each)} of ${each.action.spec.workload.name}`;

/** A pod that its liveness probe kills again and again serves in between. */
const lastsUntil = (played: Played, time = played.end): boolean => {
  const trouble = troubleIn(played).filter((at) => at > time - 90 && at <= time);
  const returns = trouble.filter((at, index) => at - (trouble[index - 1] ?? at) > 10).length;
  return isTroubledAt(played, time) || (returns >= 2 && trouble.some((at) => at > time - 30));
};

const isIntended = ({ drawn }: Played): boolean => drawn.event === 'intended outage';

const classify = (played: Played, done: readonly Action[]) => {
  const { replay, drawn, error } = played;
  const lasts = replay ? lastsUntil(replay) : lastsUntil(played, done[0]?.actedAt);
  const isSound = isOperation(drawn.event);
  const invalid = [
    error,
    replay?.error && `its replay failed: ${replay.error}`,
    isTroubledAt(played, -2) && 'the application was not healthy before the event',
    isSound &&
      !isIntended(played) &&
      lasts &&
      done.length === 0 &&
      'an ordinary operation did lasting harm',
  ].find((each) => typeof each === 'string');
  return { invalid, isFault: lasts && !isSound };
};

/** @param fitting the actions at the place of the fault, in the order in which they were carried out */
const healing = (played: Played, fitting: readonly Action[], requests: readonly Action[]) => {
  const recovery = played.hasRelapsed ? undefined : recoveryOf(played);
  const cureOf = (time = -Infinity) =>
    fitting.findLast(({ actedAt = 0 }) => actedAt <= time && actedAt >= time - EFFECT_SECONDS) ??
    fitting.find(({ actedAt = 0 }) => actedAt > time && actedAt <= time + EARLY_SECONDS);
  const cure = cureOf(recovery);
  // A pipeline brings the fault back. The fix before it has helped too, and may have had an approval of its own.
  const againAt = played.drawn.meanwhile === 'pipeline' ? played.drawn.meanwhileAt : 0;
  const before = fitting.findLast(({ actedAt = 0 }) => actedAt < againAt);
  const hadHelped =
    before && (!isTroubledAt(played, againAt) || (cure && typeOf(cure) === typeOf(before)));
  const helpful = [cure, hadHelped ? before : undefined];
  if (cure === undefined) return { helpful };
  const needed = requests.filter(
    (each) => beganAt(each) >= 0 && beganAt(each) <= Number(cure.actedAt) + 1,
  );
  const approvals =
    needed.length - Math.max(0, needed.filter((each) => helpful.includes(each)).length - 1);
  return {
    helpful,
    healed: (['alone', 'one approval'] as const)[approvals] ?? ('several approvals' as const),
    secondsToHeal: Math.round(Number(recovery) - (troubleIn(played).find((at) => at >= 0) ?? 0)),
  };
};

const diagnosis = (played: Played, recording: Recording, moments: readonly number[]) => {
  const { drawn, pods, eventMs, end } = played;
  const incidents = recording.incidents
    .filter(({ namespace, incident: { spec, status } }) =>
      [
        spec?.subject?.workload?.name,
        ...(status?.problems ?? []).map(({ workload }) => workload),
      ].some((name) => owns(drawn, namespace, name?.split('/').at(-1))),
    )
    .map(({ ms, incident }) => ({ at: (ms - eventMs) / 1_000, incident }))
    .filter(({ at }) => at <= end);
  const detected = incidents.find((each) => isCurrent(each, incidents));
  const onset = troubleIn(played).find((at) => at >= 0) ?? 0;
  return {
    secondsToDetect: detected && Math.max(0, Math.round(detected.at - onset)),
    ...gradeCase(incidents, moments, answersOf(played), pods),
    lastCause: gradeCase(incidents, [], answersOf(played), pods).cause,
    lastReason: incidents.at(-1)?.incident.status?.reason,
  };
};

/** @param fitting the actions and requests at the place of the fault */
const response = (played: Played, done: readonly Action[], fitting: readonly Action[]) => {
  const firstFailure = (each: Played): number => harmIn(each).find((at) => at >= 0) ?? Infinity;
  // Requests that only an action made fail do not count, and those that it saved do.
  const failsRequests =
    firstFailure(played) < (done[0]?.actedAt ?? Infinity) ||
    (played.replay !== undefined && firstFailure(played.replay) < Infinity);
  const offered = Math.min(...fitting.map(beganAt).filter((at) => at >= 0));
  return {
    failsRequests,
    secondsToOffer:
      failsRequests && offered < Infinity
        ? Math.max(0, Math.round(offered - firstFailure(played)))
        : undefined,
  };
};

const kindOf = ({ drawn, mutation }: Played): string => {
  if ('place' in drawn) return `${drawn.place}: ${drawn.event}`;
  return mutation ? `upgrade: ${mutation.field}` : drawn.event;
};

const scoreCase = (played: Played, recording: Recording) => {
  const { drawn, eventMs, end } = played;
  const [{ at: place, changed, cure }] = answersOf(played);
  const actions = actionsOf(recording.actions, drawn, eventMs).filter(
    (each) => beganAt(each) <= end,
  );
  const done = actions
    .filter(({ actedAt = -1 }) => actedAt >= 0 && actedAt <= end)
    .sort((a, b) => Number(a.actedAt) - Number(b.actedAt));
  const fits = ({ action: { spec } }: Action): boolean =>
    [spec, ...(spec.together ?? [])].some(({ workload }) => place.includes(workload?.name ?? '')) ||
    (changed !== undefined &&
      spec.revert?.kind === changed.kind &&
      spec.revert.name === changed.name);
  const { invalid, isFault } = classify(played, done);
  const requests = actions.filter(isRequest);
  const { helpful, healed, secondsToHeal } = healing(
    played,
    isFault ? done.filter(fits) : [],
    requests,
  );
  const pages = pagesIn(recording.messages)
    .filter(({ namespace, workload }) => owns(drawn, namespace, workload))
    .map(({ fromMs }) => ({ from: (fromMs - eventMs) / 1_000 }))
    .filter(({ from }) => from <= end);
  const harm = harmedSeconds(played);
  const untouched = recording.untouched?.find((each) => each.drawn.id === drawn.id);
  return {
    name: `${recording.setup.seed}/${drawn.id}`,
    played,
    invalid,
    isFault,
    kind: kindOf(played),
    // Judged where Homeostat has not acted, since a harmful fix would otherwise make its own case incurable.
    isCurable: cure === 'undo' ? untouched?.cure?.works !== false : cure !== 'person',
    /** Undefined: it was not tried, or the case was invalid then. */
    reflexCures: untouched?.reflex?.works,
    isIntended: isIntended(played),
    isDeploy: drawn.event === 'upgrade' || drawn.event === 'deploy',
    ...response(played, done, actions.filter(fits)),
    ...diagnosis(played, recording, [...pages.map(({ from }) => from), ...actions.map(beganAt)]),
    healed,
    secondsToHeal,
    actions: actions.map(textOf),
    requests: requests.length,
    /** Of each request. */
    reasons: requests.map((each) => ({
      names: each.action.spec.approvalCase?.reasons ?? [],
      hasHelped: helpful.includes(each),
    })),
    helpfulRequests: requests.filter((each) => helpful.includes(each)).length,
    wrongActions: actions.filter((each) => !isRequest(each) && !helpful.includes(each)).length,
    onBystanders: actions.filter((each) => !fits(each)).length,
    isWronglyPaged:
      !isFault &&
      !isIntended(played) &&
      harm.length < PAGE_SECONDS &&
      pages.some(({ from }) => from >= 0),
    earlyPages: pages.filter(({ from }) => from < 0).length,
    harmSeconds: harm.length,
  };
};

export const scoreRun = (recording: Recording) => {
  const isShared = ({ namespace }: { namespace: string }): boolean =>
    recording.shared.includes(namespace);
  const shared = recording.actions.filter(isShared);
  return {
    recording,
    cases: recording.cases
      .map((each) => scoreCase(each, recording))
      .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true })),
    /** Nothing is ever wrong with the ingress, the monitoring or the steady routes. */
    shared: {
      requests: shared.filter(({ requestedMs }) => requestedMs !== undefined).length,
      automatic: shared.filter(
        ({ requestedMs, action }) => requestedMs === undefined && action.status?.actedAt,
      ).length,
      pages: pagesIn(recording.messages).filter(isShared).length,
    },
  };
};

export type RunScore = ReturnType<typeof scoreRun>;
export type CaseScore = RunScore['cases'][number];
