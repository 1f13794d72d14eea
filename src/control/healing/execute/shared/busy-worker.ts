// SPDX-License-Identifier: Apache-2.0
/**
 * A worker may fail its readiness probe for as long as a job takes. A new pod has no job, so it stays Ready, and that
 * proves nothing. Only its CPU usage tells such a worker from one that hangs. Pure.
 */
import { isNotReadyYet } from '../../../../base/domain/actions/healing.ts';
import { selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import { BUSY_CORES } from '../../../../base/domain/telemetry/telemetry.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts, Precondition } from '../action.ts';

/** A process that hangs uses less. Above this it may be a job that mostly waits for I/O, or only its timers. */
const IDLE_CORES = 0.01;
/** More than two of the longest usual intervals of metrics-server. */
const STALE_MS = 150_000;
const MONITORING_PORT = /metric|prom|health|probe|monitor|exporter|telemetry/;
const CLIENT = /curl|wget|grpc|http|fcgi/;

/** `null`: it is Ready, starting or crashing. */
export const unreadyActivity = (facts: ActionFacts): 'Busy' | 'Low' | 'Idle' | 'Unknown' | null => {
  const { target, rawTarget, cpu = [], nowMs } = facts;
  const isRunning = target.containers.every(({ startedAtMs }) => startedAtMs !== null);
  if (target.ready || !isRunning || isNotReadyYet(target)) return null;
  const ready = ['containerStatuses', 'initContainerStatuses']
    .flatMap((list) => listAt(rawTarget, 'status', list))
    .flatMap((each) => (at(each, 'ready') === true ? textAt(each, 'name') : []));
  // A job may alternate between computing and waiting.
  const sinceMs = Math.max(nowMs - STALE_MS, target.notReadySinceMs ?? 0);
  const levels = target.containers
    .filter(({ name }) => !ready.includes(name))
    .flatMap(({ name, cpuLimitCores = Infinity }) =>
      cpu
        .filter(({ container, timeMs }) => container === name && nowMs - timeMs < STALE_MS)
        .map(({ cores = 0, busyMs = 0 }) => {
          if (busyMs > sinceMs || cores >= Math.min(BUSY_CORES, 0.8 * cpuLimitCores)) return 'Busy';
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

/** A server that is not Ready gets no requests, so it has no work to lose. A worker may have a Service for its metrics. */
export const isServer = (facts: ActionFacts): boolean => {
  const containers = listAt(facts.rawTarget, 'spec', 'containers');
  const ports = containers.flatMap((each) => listAt(each, 'ports'));
  const isOnlyMonitored =
    ports.length > 0 && ports.every((each) => MONITORING_PORT.test(textAt(each, 'name')));
  const isProbedLocally = containers
    .map((each) => listAt(each, 'readinessProbe', 'exec', 'command').join(' '))
    .some((command) => command !== '' && !CLIENT.test(command));
  return hasService(facts) && !isOnlyMonitored && !isProbedLocally;
};

/** Its CPU usage does not show whether an unready worker has a job. */
export const mayBeWorking = (facts: ActionFacts): boolean => {
  const activity = unreadyActivity(facts);
  return activity === 'Low' ? !isServer(facts) : activity === 'Unknown' && !hasService(facts);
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

export const workAtRisk = (facts: ActionFacts): string | null => {
  const [activity, { name }] = [unreadyActivity(facts), facts.target];
  if (activity === 'Busy') return `pod ${name} keeps using CPU, so a restart may cut off its work`;
  return mayBeWorking(facts)
    ? `pod ${name} may be busy with a long job, which a restart would cut off: metrics-server does not show it to be idle`
    : null;
};
