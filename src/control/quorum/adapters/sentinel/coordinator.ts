// SPDX-License-Identifier: Apache-2.0
import type { ReplicationProbe } from '../../../../theory/replication/probe.ts';
import type { Members, View } from './members.ts';
import { isAlive } from './votes.ts';

/**
 * Names the pod whose Sentinel is asked for a handover. Only that Sentinel repoints the replicas at once; the others wait
 * for `failover-timeout`. So it should reach the replicas that the primary misses, but then it could also promote one.
 * Unless it ranks them all below its own server, by priority and then by offset, the primary's Sentinel is asked.
 */
export const coordinatorOf = (
  { views, sentinels, podOf }: Members,
  { members }: ReplicationProbe,
  primary: string,
): string => {
  const reportOf = (pod: string) => members.find(({ name }) => name === pod);
  const missed = reportOf(primary)?.misses ?? [];
  const isFit = ({ pod, replicas }: View): boolean => {
    const own = replicas.find((each) => podOf(each) === pod && isAlive(each) && each.priority > 0);
    return (
      own !== undefined &&
      !missed.includes(pod) &&
      !sentinels.get(pod)?.isTilted &&
      reportOf(pod)?.reaches?.length === members.length - 1 &&
      missed.every((name) => replicas.some((each) => podOf(each) === name)) &&
      replicas
        .filter((each) => missed.includes(podOf(each) ?? '') && each.priority > 0)
        .every(
          (each) => (each.priority - own.priority || Number(own.offset) - Number(each.offset)) > 0,
        )
    );
  };
  return (missed.length > 0 && views.find(isFit)?.pod) || primary;
};
