// SPDX-License-Identifier: Apache-2.0
import type { Incident } from '../../../src/api/incident.ts';
import { isPlainHang, mustBeReported } from './expectations.ts';
import { type Oracle, type Run, resultOf, timeOf } from './oracle.ts';
import type { Scheduled } from './schedule.ts';

/** It is about the workload, or lists it as a suspect or as affected. */
const names = ({ spec, status }: Incident, uid: string): boolean => {
  const { cause, others = [], chain = [] } = status?.diagnosis ?? {};
  return (
    spec.subject.workload.uid === uid ||
    [cause, ...others, ...chain].some((each) => each?.workloadUid === uid)
  );
};

const isReported = ({ world, recorder }: Run, { service, atS, replacedS }: Scheduled): boolean => {
  const { uid } = world.cluster.workload(service).metadata;
  const earlier = recorder.incidents.filter((each) => each.atS < atS);
  const atTheStart = new Map(earlier.map((each) => [each.object.metadata.uid, each])).values();
  const later = recorder.incidents.filter((each) => each.atS >= atS && each.atS <= replacedS);
  return [...atTheStart, ...later].some(
    ({ object }) => object.status?.state !== 'Resolved' && names(object, uid),
  );
};

/** A bad release has an Incident, and so have requests that hang. */
export const reported: Oracle = {
  name: 'Reported',
  share: 1,
  check: (run) =>
    run.schedule
      .filter(({ kind }) => kind === 'bad-release' || kind === 'hanging-requests')
      .map((event) => ({
        about: event.kind === 'bad-release' ? event.variant : event.kind,
        ...resultOf(
          isReported(run, event),
          mustBeReported(run, event) || isPlainHang(run, event) ? null : 'brief or hardly observed',
        ),
        message: `the ${event.kind === 'bad-release' ? 'bad release' : 'hang'} of ${event.service} at ${timeOf(event.atS)} has no Incident`,
      })),
};
