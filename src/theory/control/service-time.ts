// SPDX-License-Identifier: Apache-2.0
/**
 * What a request takes, and how many arrive, told from those that were answered.
 *
 * A duration includes the wait. Taken for the work, it would ask for ten times the pods behind a queue of ten.
 * So the M/M/c queue is solved for the service time that explains the duration, which can never be more than
 * what keeps all servers busy.
 *
 * Sources: Gross and Harris, "Fundamentals of Queueing Theory", 2.3; Little, "A proof for the queuing formula
 * L = λW" (1961); the fluid queue of Newell, "Applications of Queueing Theory".
 */
import { waitingShare } from './queue.ts';

/** Requests that were answered in one step. */
export interface Answered {
  readonly perSecond: number;
  /** Mean duration, waiting included. */
  readonly meanSeconds: number;
  /** Workers of all pods that served. */
  readonly servers: number;
}

/** A mean that forgets; without weight nothing is known. */
export interface ServiceTime {
  readonly seconds: number;
  readonly weight: number;
}

/** Share of its weight that the past keeps in each step: it lasts for about thirty. */
const MEMORY = 0.97;
/** Behind a queue the old pods work off what new ones never saw, so such a step says little. */
const QUEUED_WEIGHT = 0.05;
/** No more than twice the served requests are believed to arrive. */
const STEEPEST_GROWTH = 0.5;

const isQueued = ({ perSecond, meanSeconds, servers }: Answered): boolean =>
  perSecond * meanSeconds > servers;

const serviceSecondsOf = ({ perSecond, meanSeconds, servers }: Answered): number => {
  let [low, high] = [0, Math.min(meanSeconds, servers / perSecond)];
  for (let round = 0; round < 20; round += 1) {
    const seconds = (low + high) / 2;
    const load = perSecond * seconds;
    const duration = seconds * (1 + waitingShare(servers, load) / (servers - load));
    if (duration < meanSeconds) low = seconds;
    else high = seconds;
  }
  return high;
};

/** Takes in one step, weighted by its requests: a night of quick health checks unlearns little. */
export const learnServiceTime = (
  known: ServiceTime,
  step: Answered,
  omitsWait = false,
): ServiceTime => {
  if (!(step.perSecond > 0 && step.meanSeconds > 0 && step.servers > 0)) return known;
  const added = step.perSecond * (isQueued(step) ? QUEUED_WEIGHT : 1);
  const kept = Math.max(MEMORY * known.weight, known.weight - step.perSecond);
  const weight = kept + added;
  const seconds = omitsWait
    ? Math.min(step.meanSeconds, step.servers / step.perSecond)
    : serviceSecondsOf(step);
  return { seconds: (kept * known.seconds + added * seconds) / weight, weight };
};

/**
 * Returns the requests a second that arrive. Overloaded pods serve as many as they can, however many come. The rest
 * shows in how fast the wait grows, and later in refusals; the sum of both would count it twice. While the wait
 * shrinks, the pods work off a queue, and that is no rise of the demand.
 * @param growth seconds by which the mean duration of the served requests grows in a second
 */
export const arrivalRate = (
  step: Answered,
  growth: number,
  { errorShare, lastPerSecond }: Readonly<Record<'errorShare' | 'lastPerSecond', number>>,
): number => {
  const { perSecond } = step;
  if (!isQueued(step)) return perSecond;
  const refused = perSecond * errorShare;
  const admitted = (perSecond - refused) / (1 - Math.min(growth, STEEPEST_GROWTH));
  if (growth > 0) return Math.max(perSecond, admitted);
  // New pods shorten the mean wait too, so it proves no fall.
  return Math.max(admitted + refused, Math.min(perSecond, lastPerSecond));
};
