// SPDX-License-Identifier: Apache-2.0
/**
 * Who changed the number of replicas. An autoscaler says why, and the Deployment says from how many to how many: that
 * is one activity. What the Deployment did during a rollout is no scaling.
 */
import type { KubernetesEvent } from '../../base/domain/cluster/told-event.ts';
import { countAt, textAt, timeAt } from '../../kubernetes/objects/raw-json.ts';
import type { Activity, WhyFacts } from './activity.ts';
import { changedBy } from './managers.ts';
import { type Step, stepsOf } from './replica-steps.ts';

/** The Deployment follows its autoscaler within moments; Events have whole seconds. */
const SAME_MS = 30_000;

/** In a rolling update, one ReplicaSet is scaled in reply to another. */
const REPLY_MS = 3_000;
/** With the strategy Recreate, the new ReplicaSet waits until the old pods have terminated. */
const RECREATE_MS = 300_000;

const change = (from: number | null, to: number | string): string =>
  from === null ? `scaled to ${to}` : `scaled from ${from} to ${to}`;

const isNear = (step: Step, atMs: number): boolean => Math.abs(step.atMs - atMs) <= SAME_MS;

const fromAutoscaler = (event: KubernetesEvent, steps: readonly Step[]): readonly Activity[] => {
  const common = { atMs: event.lastMs, times: event.count } as const;
  const see = `${event.kind.toLowerCase()}/${event.name}`;
  if (event.reason === 'SuccessfulRescale') {
    const [, size = '', reason = ''] =
      /New size: (\d+)(?:; reason: (.*))?/.exec(event.message) ?? [];
    const step = steps.find((each) => each.to === Number(size) && isNear(each, event.lastMs));
    const did = change(step?.from ?? null, size);
    return [{ ...common, who: `HPA ${event.name}`, did, because: reason, mark: 'plain', see }];
  }
  if (event.reason === 'FailedRescale') {
    const did = 'could not scale';
    return [{ ...common, who: `HPA ${event.name}`, did, because: event.message, mark: 'bad', see }];
  }
  if (event.kind !== 'ScaledObject') return [];
  const [, from, to, trigger = ''] =
    /from (\d+) to (\d+)(?:, triggered by (.*))?/.exec(event.message) ?? [];
  const isScaling = from !== undefined && to !== undefined;
  const idle = event.reason === 'KEDAScaleTargetDeactivated' ? 'nothing is left to do' : '';
  return [
    {
      ...common,
      who: `KEDA ${event.name}`,
      did: isScaling ? change(Number(from), to) : event.message,
      because: trigger === '' ? idle : `triggered by ${trigger}`,
      mark: /Fail|Fallback/.test(event.reason) ? 'bad' : 'plain',
      see,
      series: event.reason,
    },
  ];
};

const isRecreation = (down: Step | undefined, up: Step | undefined): boolean =>
  down?.to === 0 &&
  up?.isGrowing === true &&
  up.replicaSet !== down.replicaSet &&
  up.atMs - down.atMs <= RECREATE_MS;

/**
 * Returns whether a step belongs to a rollout, which moves replicas between two ReplicaSets. Whoever changes `replicas`
 * moves one alone. Their age says nothing, because a rollback returns to an old one.
 */
const isRollout = (step: Step, steps: readonly Step[], { replicaSets }: WhyFacts): boolean => {
  const { atMs, replicaSet } = step;
  const setOf = (name: string) => replicaSets.find(({ metadata }) => metadata.name === name);
  const bornMs = (name: string) => timeAt(setOf(name), 'metadata', 'creationTimestamp') ?? 0;
  const isInUse = (name: string): boolean => {
    const own = steps.filter((each) => each.replicaSet === name);
    if (own.some((each) => Math.abs(each.atMs - atMs) <= REPLY_MS)) return true;
    if (bornMs(name) > atMs) return false;
    const [last, next] = [own.findLast((each) => each.atMs < atMs), own[0]];
    if (last !== undefined) return last.to > 0;
    if (next !== undefined) return !next.isGrowing || (next.from ?? 0) > 0;
    return countAt(setOf(name), 0, 'spec', 'replicas') > 0;
  };
  const others = new Set([
    ...replicaSets.map(({ metadata }) => metadata.name),
    ...steps.map((each) => each.replicaSet),
  ]);
  others.delete(replicaSet);
  const index = steps.indexOf(step);
  return (
    (step.isGrowing && !step.from && isNear(step, bornMs(replicaSet))) ||
    isRecreation(steps[index - 1], step) ||
    isRecreation(step, steps[index + 1]) ||
    [...others].some(isInUse)
  );
};

/** Lists who scaled the workload. */
export const scalings = (facts: WhyFacts): readonly Activity[] => {
  const { events, workload, kind } = facts;
  const steps = stepsOf(events);
  const autoscaled = events.filter(({ reason }) =>
    /^(SuccessfulRescale|FailedRescale|KEDA|ScaledObject)/.test(reason),
  );
  const ours = facts.holds
    .flatMap(({ status }) => status?.changes ?? [])
    .filter(({ how }) => how === 'Replicas');
  const byHand = steps.filter(
    (step) =>
      !ours.some(({ time, to }) => to === step.to && isNear(step, Date.parse(time))) &&
      !isRollout(step, steps, facts) &&
      !autoscaled.some(
        ({ firstMs, lastMs, message }) =>
          (isNear(step, firstMs) || isNear(step, lastMs)) &&
          new RegExp(`\\b${step.to}\\b`).test(message),
      ),
  );
  return [
    ...autoscaled.flatMap((event) => fromAutoscaler(event, steps)),
    ...byHand.map(
      ({ atMs, from, to }): Activity => ({
        atMs,
        who:
          changedBy(workload, {
            field: 'replicas',
            atMs,
            isLast: steps.every((step) => step.atMs <= atMs),
          }) || 'somebody',
        did: change(from, to),
        because: '',
        mark: 'plain',
        see: `${kind.toLowerCase()}/${textAt(workload, 'metadata', 'name')}`,
      }),
    ),
  ];
};
