// SPDX-License-Identifier: Apache-2.0
import { rateOf, serviceOf, withDependencies } from '../episode.ts';
import type { Reading } from '../readings.ts';
import { type Check, type Oracle, type Run, timeOf } from './oracle.ts';
import { overlaps } from './schedule.ts';

/** The window of a reading, and the time that an export or a scrape may be late. */
const WINDOW_S = 300 + 120;
/** With fewer requests in the telemetry, chance alone can be off by more than the factors below. */
const ENOUGH = 100;
/** The widest bucket of a well-chosen histogram spans a factor of 2.5. */
const FACTORS = { p50: 3, p95: 3, perSecond: 1.6 } as const;
const FIGURES = ['p50', 'p95', 'perSecond'] as const;

/** These spans do not say that they are sampled, so nobody can count the requests that they leave out. */
const reportedShare = ({ episode }: Run, service: string): number =>
  serviceOf(episode, service).telemetry === 'traces' ? episode.sampled : 1;

/** Only outages of the telemetry and restarts of the operator may fall into the window, so the truth is steady. */
const isSteady = (run: Run, { service, atS }: Reading): boolean => {
  const { episode, schedule } = run;
  const spec = serviceOf(episode, service);
  const related = episode.services
    .map(({ name }) => withDependencies(episode, name))
    .filter((reach) => reach.includes(service))
    .flat();
  return (
    spec.telemetry !== 'ingress' &&
    300 * rateOf(episode, service) * reportedShare(run, service) >= ENOUGH &&
    !schedule.some(
      (event) =>
        event.changes !== 'sight' &&
        event.touches.some((name) => related.includes(name)) &&
        overlaps(event, atS - WINDOW_S - (event.changes === 'memory' ? Infinity : 0), atS),
    )
  );
};

const checkReading = (run: Run, { service, atS, figures, durations }: Reading): Check[] => {
  const quantile = (share: number): number => durations[Math.floor(share * durations.length)]!;
  const truth = {
    p50: quantile(0.5),
    p95: quantile(0.95),
    // Callers that time out make fewer calls than the episode plans.
    perSecond: (reportedShare(run, service) * durations.length) / Math.min(atS, 300),
  };
  return FIGURES.flatMap((about): Check[] => {
    const value = figures[about] ?? null;
    if (value === null) return [];
    const { low, high } = typeof value === 'number' ? { low: value, high: value } : value;
    const isClose = low / FACTORS[about] <= truth[about] && truth[about] <= high * FACTORS[about];
    const message = `at ${timeOf(atS)} ${about} of ${service} reads ${[...new Set([low, high])].map((each) => each.toPrecision(2)).join(' to ')}, and is ${truth[about].toPrecision(2)}`;
    return [{ about, result: isClose ? 'passed' : 'failed', message }];
  });
};

/** A percentile or a rate, or its range, is close to the truth. One check stands for all readings of a service. */
export const supported: Oracle = {
  name: 'True numbers',
  share: 0.99,
  check: (run) =>
    [...Map.groupBy(run.readings.all, ({ service }) => service).values()].flatMap((readings) => {
      const checks = readings
        .filter((each) => each.durations.length > 0 && isSteady(run, each))
        .flatMap((each) => checkReading(run, each));
      return FIGURES.map((about): Check => {
        const own = checks.filter((each) => each.about === about);
        const message = `${about} of ${readings[0]!.service}`;
        return (
          own.find(({ result }) => result === 'failed') ??
          own[0] ?? { about, result: 'unchecked', part: 'unknown or never steady', message }
        );
      });
    }),
};
