// SPDX-License-Identifier: Apache-2.0
/**
 * Protects a worker that fails its readiness probe for as long as a job takes. Its restart would cut the job off, and
 * would even seem to help, because a new pod has no job and stays Ready. Only CPU usage tells such a worker from one
 * that hangs.
 */
import { isNotReadyYet } from '../../../../base/domain/actions/healing.ts';
import { selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import { MONITORING_PORT } from '../../../../base/domain/cluster/workloads/worker.ts';
import { BUSY_CORES } from '../../../../base/domain/telemetry/telemetry.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts, Precondition } from '../action.ts';

/** A hung process uses less CPU than this. A little more may be a job that mostly waits for I/O, or just timers. */
const IDLE_CORES = 0.01;
/** An older CPU reading is ignored. This is more than two of the longest usual intervals of metrics-server. */
const STALE_MS = 150_000;
/** A probe command that calls the pod over the network, which shows that the pod is a server. */
const NETWORK_CLIENT = /curl|wget|grpc|http|fcgi/;

/** How much CPU the unready containers of a pod use. `Unknown`: there is no recent reading. */
type Activity = 'Busy' | 'Low' | 'Idle' | 'Unknown';

/** A container that uses this share of its CPU limit is busy, however low that limit is. */
const BUSY_LIMIT_SHARE = 0.8;

/** Returns the activity of the busiest unready container; `null` if the pod is Ready, starting or crashing. */
export const unreadyActivity = (facts: ActionFacts): Activity | null => {
  const { target, rawTarget, cpu = [], nowMs } = facts;
  const isRunning = target.containers.every(({ startedAtMs }) => startedAtMs !== null);
  if (target.ready || !isRunning || isNotReadyYet(target)) return null;
  const readyNames = ['containerStatuses', 'initContainerStatuses']
    .flatMap((list) => listAt(rawTarget, 'status', list))
    .filter((status) => at(status, 'ready') === true)
    .map((status) => textAt(status, 'name'));
  // A job may alternate between computing and waiting. So a container also counts as busy if it last was (`busyMs`)
  // recently, and after the pod stopped being Ready.
  const sinceMs = Math.max(nowMs - STALE_MS, target.notReadySinceMs ?? 0);
  const levels = target.containers
    .filter(({ name }) => !readyNames.includes(name))
    .flatMap(({ name, cpuLimitCores = Infinity }) =>
      cpu
        .filter(({ container, timeMs }) => container === name && nowMs - timeMs < STALE_MS)
        .map(({ cores = 0, busyMs = 0 }) => {
          const busyCores = Math.min(BUSY_CORES, BUSY_LIMIT_SHARE * cpuLimitCores);
          if (busyMs > sinceMs || cores >= busyCores) return 'Busy';
          return cores > IDLE_CORES ? 'Low' : 'Idle';
        }),
    );
  return (['Busy', 'Low', 'Idle'] as const).find((level) => levels.includes(level)) ?? 'Unknown';
};

const hasService = ({ surroundings, target }: ActionFacts): boolean =>
  surroundings.kind === 'known' &&
  surroundings.value.selecting.some(
    ({ kind, selector }) => kind === 'Service' && selectorMatches(selector, target.labels),
  );

/**
 * Tells a server from a worker. A server that is not Ready gets no requests, so it has no work to lose. A Service
 * alone is no proof, because a worker may have one for its metrics.
 */
export const isServer = (facts: ActionFacts): boolean => {
  const containers = listAt(facts.rawTarget, 'spec', 'containers');
  const ports = containers.flatMap((each) => listAt(each, 'ports'));
  const isOnlyMonitored =
    ports.length > 0 && ports.every((each) => MONITORING_PORT.test(textAt(each, 'name')));
  const isProbedLocally = containers
    .map((each) => listAt(each, 'readinessProbe', 'exec', 'command').join(' '))
    .some((command) => command !== '' && !NETWORK_CLIENT.test(command));
  return hasService(facts) && !isOnlyMonitored && !isProbedLocally;
};

/**
 * True if the pod is an unready worker whose CPU usage leaves open whether it has a job. Without a CPU reading, only a
 * pod that no Service selects is taken for such a worker.
 */
export const mayBeWorking = (facts: ActionFacts): boolean => {
  const activity = unreadyActivity(facts);
  if (activity === 'Low') return !isServer(facts);
  return activity === 'Unknown' && !hasService(facts);
};

/** @param applies whether the action would stop the pod because it is not Ready */
export const notBusyWorker = <Params>(
  applies: (facts: ActionFacts<Params>) => boolean,
): Precondition<Params> => ({
  title: 'If a worker would be stopped because it is not Ready: has it stopped using CPU?',
  reason: 'TargetBusy',
  objection: (facts) =>
    applies(facts) && unreadyActivity(facts) === 'Busy' && !isServer(facts)
      ? `pod ${facts.target.name} is not Ready but keeps using CPU, so it may be busy with a long job, which a restart would cut off`
      : null,
  manualStep: ({ target: { name, namespace }, container }) => ({
    purpose: `check whether pod ${name} makes progress: if so, let its readiness probe pass during a job, and delete the pod only if not`,
    command: `kubectl logs pod/${name} -c ${container} -n ${namespace}`,
    loses: 'nothing',
  }),
});

/** Says why a restart may cut off a job; `null` if nothing suggests that. */
export const workAtRisk = (facts: ActionFacts): string | null => {
  const { name } = facts.target;
  if (unreadyActivity(facts) === 'Busy')
    return `pod ${name} keeps using CPU, so a restart may cut off its work`;
  return mayBeWorking(facts)
    ? `pod ${name} may be busy with a long job, which a restart would cut off: metrics-server does not show it to be idle`
    : null;
};
