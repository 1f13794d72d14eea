// SPDX-License-Identifier: Apache-2.0
/**
 * A pod that reports no requests has lost its telemetry, or gets none because clients keep their connections to other
 * pods. Its CPU usage tells which. Otherwise the pods of a surge could stay for ever.
 */
import type { PodFacts } from '../../../base/domain/actions/healing.ts';

/** An idle pod uses less than this share of the mean of those that report requests. */
const IDLE_SHARE = 0.5;

/** @param cores by the name of the pod */
export const areIdle = (
  silentUids: readonly string[],
  pods: readonly PodFacts[],
  cores: ReadonlyMap<string, number>,
): boolean => {
  const uids = new Set(silentUids);
  const usage = (isSilent: boolean): number[] =>
    pods
      .filter(({ uid, ready }) => ready && uids.has(uid) === isSilent)
      .map(({ name }) => cores.get(name) ?? Number.NaN);
  const busy = usage(false);
  const mean = busy.reduce((sum, each) => sum + each, 0) / busy.length;
  return usage(true).every((each) => each < IDLE_SHARE * mean);
};
