// SPDX-License-Identifier: Apache-2.0
/** The Incidents that Jobs, CI pods, DaemonSets, Rollouts and pods of other operators must and must not have. */
import { NAMESPACE } from '../episode.ts';
import { batchNameOf } from '../events/batch.ts';
import { isLeak, isPlainLeakIn } from './expectations.ts';
import { type Check, type Oracle, type Run, resultOf, timeOf } from './oracle.ts';
import { historiesOf } from './problems.ts';
import { overlaps, type Scheduled } from './schedule.ts';

/** It includes a restart of the operator. */
const LAG_S = 150;

const whyWrongForBatch = ({ recorder, world }: Run, event: Scheduled): string | null => {
  const name = batchNameOf(event);
  if (recorder.records.some(({ object }) => object.spec.workload.name.startsWith(name)))
    return 'has a HealingAction';
  const versions = recorder.incidents.filter(
    ({ object: { metadata, spec } }) =>
      metadata.namespace === NAMESPACE && spec.subject.workload.name.startsWith(name),
  );
  const runs = world.jobs.filter(({ cronJob }) => cronJob === name);
  const failure = runs.find(({ hasFailed }) => hasFailed);
  const count = new Set(versions.map(({ object }) => object.metadata.uid)).size;
  if (count !== (failure ? 1 : 0)) return `has ${count} Incidents`;
  if (failure === undefined) return null;
  const successS = runs.find((each) => !each.hasFailed && each.atS > failure.atS)?.atS ?? Infinity;
  const resolvedS = versions.find(({ object }) => object.status?.state === 'Resolved')?.atS;
  const openedS = versions[0]!.atS;
  if (openedS < failure.atS || openedS > failure.atS + LAG_S)
    return `failed at ${timeOf(failure.atS)}, and got its Incident at ${timeOf(openedS)}`;
  if ((resolvedS ?? Infinity) < successS) return 'has a Resolved Incident before its next success';
  return (resolvedS ?? world.nowS) > successS + LAG_S
    ? `succeeded at ${timeOf(successS)}, and its Incident stays open`
    : null;
};

/** A CronJob that fails for good has one Incident, which its next success ends. Other batch work has none. */
export const jobs: Oracle = {
  name: 'Jobs',
  share: 1,
  check: (run) =>
    run.schedule
      .filter(({ changes }) => changes === 'batch')
      .map((event) => {
        const why = whyWrongForBatch(run, event);
        return {
          about: event.variant,
          result: why === null ? 'passed' : 'failed',
          message: `${batchNameOf(event)} (${event.variant}) ${why}`,
        };
      }),
};

const PLANNED = new Set(['node-joins', 'node-leaves', 'drain']);

const checkPlanned = (run: Run, service: string, event: Scheduled): Check => {
  const needless = historiesOf(run).find(
    (history) =>
      history.service === service &&
      history.candidates.some((each) => each.event === event) &&
      history.candidates.every((each) => PLANNED.has(each.event.kind)),
  );
  return {
    about: event.kind,
    result: needless ? 'failed' : 'passed',
    message: `the ${event.kind} at ${timeOf(event.atS)} opens the Incident ${needless?.name}`,
  };
};

const isPlainFault = (run: Run, event: Scheduled): boolean =>
  event.kind === 'crash-for-hours'
    ? !run.schedule.some(
        (other) => other.kind === 'operator-restart' && overlaps(other, event.atS, event.untilS),
      )
    : isPlainLeakIn(run.episode.mode, run, event);

const kills = ({ world }: Run, event: Scheduled): boolean =>
  event.kind === 'crash-for-hours' ||
  (isLeak(event) && world.kills.some(({ events }) => events.includes(event.index)));

const checkFault = (run: Run, event: Scheduled): Check => {
  const { service, spec, kind, atS, forS } = event;
  const isReported = run.recorder.incidents.some(
    ({ atS: seenS, object }) =>
      seenS >= atS &&
      seenS <= atS + forS + LAG_S &&
      object.status?.state !== 'Resolved' &&
      object.spec.subject.workload.uid === run.world.cluster.workload(service).metadata.uid,
  );
  return {
    about: `${kind} of a ${spec.controller?.kind}`,
    ...resultOf(isReported, isPlainFault(run, event) ? null : 'brief or hardly observed'),
    message: `the ${kind} of ${service} at ${timeOf(atS)} has no Incident that names its ${spec.controller?.kind}`,
  };
};

/** Crash loops and leaks that kill have an Incident about the pods' owner. Planned changes of nodes give a DaemonSet none. */
export const otherKinds: Oracle = {
  name: 'Other kinds',
  share: 1,
  check: (run) => [
    ...run.schedule
      .filter((event) => event.spec.controller && kills(run, event))
      .map((event) => checkFault(run, event)),
    ...run.episode.services
      .filter(({ controller }) => controller?.kind === 'DaemonSet')
      .flatMap(({ name }) =>
        run.schedule
          .filter(({ kind }) => PLANNED.has(kind))
          .map((event) => checkPlanned(run, name, event)),
      ),
  ],
};
