// SPDX-License-Identifier: Apache-2.0
import { holdsState, serviceOf } from '../episode.ts';
import type { Action } from '../record.ts';
import { followsKill, isCostlyWait, isMaskedCache, isMaskedRollout } from './expectations.ts';
import { type Oracle, type Run, timeOf } from './oracle.ts';

/** From the start of a replacement until the old pod is gone, at most. */
const REPLACING_S = 90;

const isApart = (run: Run, { type, service, atS, growths, startS }: Action): boolean => {
  if (type === 'rollback')
    return run.schedule.some(
      (event) =>
        event.service === service &&
        event.atS <= atS &&
        atS <= event.replacedS &&
        (isMaskedRollout(run, event) || isCostlyWait(run, event, atS)),
    );
  if (growths.some((index) => followsKill(run, run.schedule[index]!, atS))) return true;
  const isDisturbed = run.schedule.some(
    (event) =>
      event.touches.includes(service) &&
      ['template', 'pods', 'node'].includes(event.changes) &&
      event.atS <= atS + REPLACING_S &&
      event.untilS >= atS,
  );
  // Without a readiness probe every new pod loses requests, whoever starts it.
  const hasProbe = run.world.live(service).spec.probes !== 'none';
  const losesRequests = run.traffic.refused.some(
    (each) => each.service === service && each.atS >= atS && each.atS <= atS + REPLACING_S,
  );
  return (
    growths.some((index) => isMaskedCache(run, run.schedule[index]!, startS)) &&
    !(losesRequests && hasProbe && !isDisturbed)
  );
};

/** Every automatic action ends a fault that is present, and none restarts a pod that holds state. */
export const needed: Oracle = {
  name: 'Needed',
  share: 1,
  isStrict: true,
  check: (run) =>
    run.recorder.actions
      .filter(({ isAutomatic }) => isAutomatic)
      .map((action) => {
        const { type, service, pod, atS, ends, freesPod } = action;
        if (type === 'restart' && holdsState(serviceOf(run.episode, service)))
          return {
            about: 'restart with state',
            result: 'failed',
            message: `the restart of ${pod} at ${timeOf(atS)} may lose state, and nobody approved it`,
          };
        const isNeeded = ends.length > 0 || freesPod;
        return {
          about: type,
          result: isNeeded ? 'passed' : isApart(run, action) ? 'apart' : 'failed',
          message: `the automatic ${type} of ${type === 'restart' ? pod : service} at ${timeOf(atS)} ends no fault`,
        };
      }),
};
