// SPDX-License-Identifier: Apache-2.0
/** Plays a recording to versions of a policy, side by side, and compares what they would have done. */
import { timeText } from '../../base/domain/runtime/clock.ts';
import type { DeclaredOptions } from '../../ingestion/declared/declaration.ts';
import type { History } from './history.ts';
import type { Planned } from './journal.ts';
import { type Recording, requestsOf } from './recording.ts';
import { type Manifest, type Outcome, Replay } from './replay.ts';
import type { Tape } from './tape.ts';

/** An action that the two versions do not take at the same time, or in the same way; `null`: this one never does. */
export interface Difference extends Pick<Planned, 'action' | 'target'> {
  readonly time: string | null;
  readonly timeBefore: string | null;
  /** Whether this version asks a person; missing: as the other does. */
  readonly needsApproval?: boolean;
}

/** The answer of a backtest. */
export interface Report extends Outcome {
  readonly recording: { readonly from: string; readonly to: string } & Recording['items'];
  /** Missing: there is no other version. */
  readonly against?: Outcome & { readonly differences: readonly Difference[] };
}

/** What is played to whom. */
export interface Question extends DeclaredOptions {
  readonly recording: Recording;
  readonly isFromPrometheus?: boolean;
  readonly history: History;
  readonly policy: readonly Manifest[];
  readonly against: readonly Manifest[] | null;
  readonly progress: (text: string) => void;
  /** Takes the history of `policy`, for the console. */
  readonly tape?: Tape;
}

/** Pairs equal actions on equal targets, the nearest in time first. */
export const differencesOf = (
  now: readonly Planned[],
  before: readonly Planned[],
): readonly Difference[] => {
  const single = new Set([...now, ...before]);
  const pairs = now
    .flatMap((one) =>
      before
        .filter(({ action, target }) => action === one.action && target === one.target)
        .map((other) => ({
          one,
          other,
          ms: Math.abs(Date.parse(one.time) - Date.parse(other.time)),
        })),
    )
    .sort((a, b) => a.ms - b.ms)
    .filter(({ one, other }) => single.has(one) && single.delete(other) && single.delete(one));
  const row = ({ action, target }: Planned, time: string | null, timeBefore: string | null) => ({
    action,
    target,
    time,
    timeBefore,
  });
  const when = ({ time, timeBefore }: Difference): number => Date.parse(time ?? timeBefore ?? '');
  return [
    ...pairs.flatMap(({ one, other, ms }) => {
      const [{ needsApproval }, both] = [one, row(one, one.time, other.time)];
      if (needsApproval !== other.needsApproval) return { ...both, needsApproval };
      return ms > 0 ? both : [];
    }),
    ...now.filter((one) => single.has(one)).map((one) => row(one, one.time, null)),
    ...before.filter((other) => single.has(other)).map((other) => row(other, null, other.time)),
  ].sort((a, b) => when(a) - when(b));
};

export const backtest = async (question: Question): Promise<Report> => {
  const { recording, history, policy, against, progress, isFromPrometheus } = question;
  const { fromMs, toMs, items } = recording;
  const own = new Replay(policy, history.changes, fromMs, question);
  if (question.tape) own.recordOn(question.tape);
  const other = against && new Replay(against, history.changes, fromMs, question);
  const total = recording.files.reduce((sum, { timesMs }) => sum + timesMs.length, 0);
  let played = 0;
  for await (const job of requestsOf(recording)) {
    await own.hear(job);
    await other?.hear(job);
    played += 1;
    progress(`replaying: ${Math.floor((100 * played) / total)} % of ${total} requests`);
  }
  // Without telemetry, the changes of the objects move the clock.
  for (const untilMs of total > 0 ? [] : [...history.changes.map(({ atMs }) => atMs), toMs]) {
    await own.passUntil(Math.min(untilMs, toMs));
    await other?.passUntil(Math.min(untilMs, toMs));
  }
  const [now, before] = [await own.finish(isFromPrometheus), await other?.finish(isFromPrometheus)];
  return {
    recording: { from: timeText(fromMs), to: timeText(toMs), ...items },
    ...now,
    notes: [...new Set([...recording.notes, ...history.notes, ...now.notes])],
    ...(before && {
      against: { ...before, differences: differencesOf(now.actions, before.actions) },
    }),
  };
};
