// SPDX-License-Identifier: Apache-2.0
/** What an Incident and a request for approval say about a leak is true at the time of reading. */
import { isDeepStrictEqual } from 'node:util';
import { holdsState, isPrivileged } from '../episode.ts';
import { isLeak, isPlainLeakIn } from './expectations.ts';
import { type Check, type Oracle, type Run, resultOf, timeOf } from './oracle.ts';
import { type History, historiesOf, secondOf } from './problems.ts';
import type { Scheduled } from './schedule.ts';

/** A count may be so old. It includes a restart of the operator. */
const LAG_S = 120;
/** With a leak that takes this long to reach the limit, a person gets a quarter of that time to decide. */
const SLOW_LEAK_S = 900;
/** A deadline may be this share of the leak's whole time too late: growth in bursts cannot be foreseen exactly. */
const DEADLINE_SLACK = 0.1;

const killsOf = ({ world }: Run, service: string) =>
  world.kills.filter(({ pod }) => pod.startsWith(`${service}-`));

/** Reads the Incident shortly after each kill, as long as it is open. */
const checkCounts = (run: Run, { name, service, openedS, versions }: History): readonly Check[] => {
  const kills = killsOf(run, service).filter(({ atS, isReported }) => isReported && atS >= openedS);
  return kills.flatMap((kill, index): Check[] => {
    const readS = kill.atS + LAG_S;
    const statusAt = (second: number) =>
      versions.findLast(({ atS }) => atS <= second)?.object.status;
    if (statusAt(kill.atS)?.state === 'Resolved') return [];
    if (readS > run.world.nowS)
      return [
        {
          about: 'count of kills',
          result: 'unchecked',
          part: 'the episode ends first',
          message: `the kill at ${timeOf(kill.atS)}`,
        },
      ];
    const count = statusAt(readS)?.occurrences?.oomKills ?? 0;
    // Kills before the Incident opened may count too.
    const most = killsOf(run, service).filter(({ atS }) => atS <= readS).length;
    const least = kills
      .slice(0, index + 1)
      .filter(({ atS }) => statusAt(atS)?.state !== 'Resolved');
    const result = count >= least.length && count <= most ? 'passed' : 'failed';
    const message = `at ${timeOf(readS)} the Incident ${name} counts ${count} OOM kills, of ${least.length}`;
    return [{ about: 'count of kills', result, message }];
  });
};

const checkClosed = ({ name, versions }: History): readonly Check[] => {
  const statuses = versions.map(({ object }) => object.status!);
  if (statuses.every(({ state }) => state !== 'Resolved')) return [];
  const changed = statuses.findIndex(
    ({ state, closedAt, evidence }, index) =>
      state === 'Resolved' &&
      statuses[index - 1]?.closedAt === closedAt &&
      !isDeepStrictEqual(statuses[index - 1]?.evidence, evidence),
  );
  const message = `the evidence of the closed Incident ${name} changed at ${timeOf(versions[changed]?.atS ?? 0)}`;
  return [{ about: 'closed', result: changed < 0 ? 'passed' : 'failed', message }];
};

/** An open Incident counts the kills, and a closed one keeps its last values. */
export const current: Oracle = {
  name: 'Current',
  share: 1,
  check: (run) =>
    historiesOf(run)
      .filter(({ isLeak }) => isLeak)
      .flatMap((history) => [...checkCounts(run, history), ...checkClosed(history)]),
};

const needsApproval = ({ episode: { mode } }: Run, { spec }: Scheduled): boolean =>
  spec.controller?.kind !== 'Cluster' &&
  (mode === 'Approve' || (mode === 'Auto' && (holdsState(spec) || isPrivileged(spec))));

const checkRequest = (run: Run, event: Scheduled): Check => {
  const { index, service, size, atS, killS } = event;
  const kill = run.world.kills.find(({ events }) => events.includes(index));
  if (kill === undefined || run.episode.approverS !== null) {
    const message = `the leak of ${service} at ${timeOf(atS)}`;
    return { about: 'request', result: 'unchecked', part: 'no request waits for a kill', message };
  }
  const isClear = size >= SLOW_LEAK_S && isPlainLeakIn(run.episode.mode, run, event, killS);
  const part = isClear ? null : 'brief or hardly observed';
  const readS = kill.atS - (kill.atS - atS) / 4;
  const known = run.recorder.records.filter((each) => each.atS <= readS);
  const pending = [
    ...new Map(known.map(({ object }) => [object.metadata.uid, object])).values(),
  ].filter(
    ({ spec, status }) => spec.workload.name === service && status?.phase === 'AwaitingApproval',
  );
  const deadlines = pending.flatMap(({ status }) => status?.decideBy ?? []).map(secondOf);
  const isTrue = deadlines.some((second) => second <= kill.atS + DEADLINE_SLACK * size);
  const before = `at ${timeOf(readS)}, before the kill at ${timeOf(kill.atS)},`;
  if (pending.length === 0)
    return { about: 'request', ...resultOf(false, part), message: `${before} nobody was asked` };
  const message = `${before} the deadline is ${deadlines.map(timeOf).join() || 'missing'}`;
  return { about: 'deadline', ...resultOf(isTrue, part), message };
};

/** A person is asked well before the first kill of a leak, with a deadline that is not after that kill. */
export const askedInTime: Oracle = {
  name: 'Asked in time',
  share: 0.9,
  check: (run) =>
    run.schedule
      .filter((event) => isLeak(event) && needsApproval(run, event))
      .map((event) => checkRequest(run, event)),
};
