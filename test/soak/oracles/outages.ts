// SPDX-License-Identifier: Apache-2.0
import { type Check, type Oracle, type Run, resultOf, timeOf } from './oracle.ts';
import { historiesOf } from './problems.ts';
import { overlaps, type Scheduled } from './schedule.ts';

const NAMED_WITHIN_S = 120;
/** None of these makes a workload unavailable. */
const ORDINARY = new Set([
  'sound-release',
  'waiting-release',
  'rollout-restart',
  'rollout-undo',
  'sound-setting',
  'aborted-release',
  'drain',
  'node-joins',
  'node-leaves',
  'hpa-step',
]);

/** The operator runs, and nothing else keeps the pods of the service from being Ready. */
const isPlain = ({ schedule }: Run, event: Scheduled): boolean =>
  !schedule.some(
    (other) =>
      other !== event &&
      overlaps(other, event.atS, event.atS + NAMED_WITHIN_S) &&
      (other.kind === 'operator-restart' ||
        (other.touches.includes(event.service) && !['sight', 'requests'].includes(other.changes))),
  );

const isNamed = ({ recorder }: Run, { service, variant, atS }: Scheduled): boolean =>
  recorder.incidents.some(
    ({ atS: seenS, object: { status } }) =>
      seenS <= atS + NAMED_WITHIN_S &&
      status?.outage?.workload === service &&
      status.outage.reason === variant,
  );

const named = (run: Run, event: Scheduled): Check => ({
  about: event.variant,
  ...resultOf(isNamed(run, event), isPlain(run, event) ? null : 'beside another event'),
  message: `no Incident names the outage of ${event.service} at ${timeOf(event.atS)} as ${event.variant}`,
});

/** An outage is named with its true reason within two minutes, and ordinary events open no Incident about one. */
export const outages: Oracle = {
  name: 'Outages',
  share: 1,
  check: (run) => [
    ...run.schedule.filter((event) => event.kind === 'outage').map((event) => named(run, event)),
    ...historiesOf(run)
      .filter(({ versions }) => versions[0]!.object.spec.detector === 'Unavailable')
      .filter(({ candidates }) => candidates.every(({ event }) => ORDINARY.has(event.kind)))
      .map(
        ({ name, openedS }): Check => ({
          about: 'ordinary event',
          result: 'failed',
          message: `the Incident ${name} at ${timeOf(openedS)} reports an outage, but nothing is broken`,
        }),
      ),
  ],
};
