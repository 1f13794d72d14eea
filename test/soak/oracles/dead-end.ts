// SPDX-License-Identifier: Apache-2.0
/** Reads only the failed requests and released status fields, so it judges earlier releases in the same way. */
import type { HealingAction } from '../../../src/api/healing-action.ts';
import type { Incident } from '../../../src/api/incident.ts';
import { withDependencies } from '../episode.ts';
import type { Version } from '../record.ts';
import { BUCKET_S } from '../world/failures.ts';
import { periodsOf, rankOf, WINDOW, whyHard } from './hidden.ts';
import { type Check, type Oracle, type Run, resultOf, timeOf } from './oracle.ts';
import { secondOf } from './problems.ts';

const MINUTE_S = 60;
/** How long a fix counts as under way: after its last write, and after it has taken effect. */
const PATIENCE_S = { settling: 300, verifying: 120 };

/** The versions that were current at some time in the minute from `fromS`. */
const inMinute = <T extends Incident | HealingAction>(
  versions: readonly Version<T>[],
  fromS: number,
): T[] => {
  const before = versions.filter(({ atS }) => atS <= fromS);
  return [
    ...new Map(before.map((each) => [each.object.metadata.uid, each])).values(),
    ...versions.filter(({ atS }) => atS > fromS && atS <= fromS + MINUTE_S),
  ].map(({ object }) => object);
};

const namesIn = ({ spec, status }: Incident): readonly string[] => [
  spec.subject.workload.name,
  ...(status?.problems ?? []).flatMap(({ state, workload }) => (state === 'Clear' ? [] : workload)),
  ...(status?.diagnosis?.chain ?? []).map(({ name }) => name),
];

const isUnderWay = ({ status }: HealingAction, nowS: number): boolean => {
  const { phase, verification, doneAt, actedAt, finishedAt } = status ?? {};
  if (finishedAt !== undefined || actedAt === undefined) return false;
  return phase === 'Verifying'
    ? nowS - secondOf(verification!.startedAt!) < PATIENCE_S.verifying
    : nowS - secondOf(doneAt?.at(-1) ?? actedAt) < PATIENCE_S.settling;
};

const isRequest = ({ status }: HealingAction): boolean =>
  status?.phase === 'AwaitingApproval' && status.approval?.approvedBy === undefined;

const callsForHelp = ({ status }: Incident): boolean =>
  status?.state === 'Escalated' &&
  !/^(nothing|wait|check the workload\.$|$)/i.test(status.summary?.todo ?? '');

const checkMinute = (run: Run, service: string, index: number): Check => {
  const { episode, recorder } = run;
  const fromS = index * BUCKET_S - MINUTE_S;
  const reach = withDependencies(episode, service);
  const open = inMinute(recorder.incidents, fromS).filter(
    ({ status }) => status?.state !== 'Resolved',
  );
  const own = open.filter((each) => namesIn(each).some((name) => reach.includes(name)));
  const causes = open.filter(({ metadata: { namespace, name } }) =>
    own.some(({ status }) => status?.foldedInto === `${namespace}/${name}`),
  );
  const incidents = [...own, ...causes];
  const actions = inMinute(recorder.records, fromS).filter(({ spec }) =>
    incidents.some(({ metadata }) => metadata.name === spec.incidentRef.name),
  );
  const response =
    (actions.some((each) => isUnderWay(each, fromS)) && 'fix') ||
    (actions.some(isRequest) && 'request') ||
    (incidents.some(callsForHelp) && 'escalation');
  const about = response || (own.at(-1)?.status?.reason ?? 'no Incident');
  const part = episode.mode === 'DryRun' ? 'mode is DryRun' : whyHard(run, service, index);
  return {
    about,
    ...resultOf(response !== false, part),
    message: `requests of ${service} failed in the minute from ${timeOf(fromS)} with no fix, request or escalation (${about})`,
  };
};

/**
 * In each minute of failed requests after the first two, an Incident of the service or of a dependency has a fix under
 * way or a request, or it has escalated and says what to do. A case is one period of failures of one service, and has the
 * result of its worst minute.
 */
export const noDeadEnd: Oracle = {
  name: 'No dead end',
  share: 0.98,
  check: (run) =>
    [...run.failures.buckets].flatMap(([service, buckets]) =>
      periodsOf(buckets).flatMap((period) =>
        period
          // The failures may have begun at the very end of the first bucket.
          .slice(1 + WINDOW + MINUTE_S / BUCKET_S)
          .map((index) => checkMinute(run, service, index))
          .sort((one, other) => rankOf(one) - rankOf(other))
          .slice(0, 1),
      ),
    ),
};
