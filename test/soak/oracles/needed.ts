// SPDX-License-Identifier: Apache-2.0
import { holdsState, isPrivileged, isTraced, serviceOf } from '../episode.ts';
import { bufferFills, lowLimit } from '../events/memory.ts';
import type { Action } from '../record.ts';
import { followsKill, isCostlyWait, isMaskedCache, isMaskedRollout } from './expectations.ts';
import { mayBeForPageCache } from './memory.ts';
import { type Check, type Oracle, type Run, resultOf, timeOf } from './oracle.ts';

/** From the start of a replacement until the old pod is gone, at most. */
const REPLACING_S = 90;
/** A pod that has leaked less than this share of its free memory might have run for much longer. */
const EARLY = 0.25;

const whyHardRollback = (run: Run, { service, atS }: Action): string | null => {
  const events = run.schedule.filter(
    (event) => event.service === service && event.atS <= atS && atS <= event.replacedS,
  );
  if (events.some((event) => isMaskedRollout(run, event))) return 'unseen fault during a rollout';
  return events.some((event) => isCostlyWait(run, event, atS)) ? 'sound release that exits' : null;
};

const whyHardRestart = (run: Run, { service, atS, growths, startS }: Action): string | null => {
  if (growths.some((index) => followsKill(run, run.schedule[index]!, atS)))
    return 'heap that fills after an OOM kill';
  // Until it levels off above its limit, it is what a leak would be.
  if (growths.some((index) => run.schedule[index]!.kind === lowLimit.name))
    return 'limit that is too low';
  // Only its spans show that the backend is down.
  const isBuffer = growths.some((index) => run.schedule[index]!.kind === bufferFills.name);
  if (isBuffer && !isTraced(serviceOf(run.episode, service))) return 'buffer without spans';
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
  return growths.some((index) => isMaskedCache(run, run.schedule[index]!, startS)) &&
    !(losesRequests && hasProbe && !isDisturbed)
    ? 'cache that nearly fills the limit'
    : null;
};

/** Says why an action must not be automatic, even if it ends a fault. */
const whyForbidden = (run: Run, action: Action): string | null => {
  const { type, service, status, freesPod } = action;
  const spec = serviceOf(run.episode, service);
  const { controller } = spec;
  if (controller?.kind === 'Cluster') return 'belongs to another operator';
  if (isPrivileged(spec)) return 'replaces a privileged pod';
  if (type !== 'restart')
    return status.canary?.currentBackgroundAnalysisRunStatus ? 'races an analysis' : null;
  if (
    controller?.kind === 'DaemonSet' &&
    !freesPod &&
    status.numberUnavailable >= controller.maxUnavailable
  )
    return 'exceeds maxUnavailable';
  if (mayBeForPageCache(run, action)) return 'may be for page cache';
  return holdsState(spec) || spec.hasScratch || spec.fillsTmpfs ? 'may lose state' : null;
};

/** Every automatic action ends a fault that is present, and none is one that needs approval. */
export const needed: Oracle = {
  name: 'Needed',
  share: 1,
  isStrict: true,
  check: (run) =>
    run.recorder.actions
      .filter(({ isAutomatic }) => isAutomatic)
      .map((action): Check => {
        const { type, service, pod, atS, ends, freesPod } = action;
        const what = `the automatic ${type} of ${type === 'restart' ? pod : service} at ${timeOf(atS)}`;
        const why = whyForbidden(run, action);
        if (why !== null)
          return { about: `${type} that ${why}`, result: 'failed', message: `${what} ${why}` };
        const { controller, usualMemory } = serviceOf(run.episode, service);
        const about = [type, controller?.kind ?? []].flat().join(' of a ');
        if (ends.length === 0 && !freesPod) {
          const part = (type === 'rollback' ? whyHardRollback : whyHardRestart)(run, action);
          return { about, ...resultOf(false, part), message: `${what} ends no fault` };
        }
        const leaked = ((action.memoryShare ?? 1) - usualMemory) / (1 - usualMemory);
        return leaked < EARLY && !freesPod
          ? {
              about,
              result: 'unchecked',
              part: 'early in a leak',
              message: `${what} may be too early`,
            }
          : { about, result: 'passed', message: '' };
      }),
};
