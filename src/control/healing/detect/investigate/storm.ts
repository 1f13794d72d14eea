// SPDX-License-Identifier: Apache-2.0
/**
 * In a *storm*, so many workloads of a namespace fail that their logs and settings cannot be read one by one in time.
 * The settings then come from one list, and only a sample of the clients of a backend that is down is read further.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { DependencyClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import { listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { dependenciesOf, type Inquiry } from './dependencies.ts';
import { type PodSettings, podSettings } from './settings.ts';

/** So many workloads of a namespace are investigated in full. More are a storm. */
export const STORM_WORKLOADS = 12;
/** Clients recover within this time after their backend. One that fails for longer needs its own clues. */
const RECOVERY_MS = 120_000;

/** Returns the settings of the newest pod of each controller, by the pod's uid. */
export const settingsInList = (list: unknown): ReadonlyMap<string, PodSettings> => {
  const created = (pod: unknown): string => textAt(pod, 'metadata', 'creationTimestamp');
  const byController = Map.groupBy(listAt(list, 'items'), (pod) => controllerOf(Object(pod))?.uid);
  return new Map(
    byController.values().map((pods) => {
      const newest = pods.reduce((a, b) => (created(b) > created(a) ? b : a));
      return [textAt(newest, 'metadata', 'uid'), podSettings(newest)];
    }),
  );
};

/** Finds the backends of a workload without reading a log, and whether one of them is down or has just been. */
export const backendsInStorm = (inquiry: Inquiry, { uid }: WorkloadRef, nowMs: UnixMs) => {
  const client = inquiry.peers.find(uid);
  const backends = client ? dependenciesOf(inquiry, client, [], 1) : [];
  const isAway = ({ server, state, restartedMs = 0 }: DependencyClue): boolean =>
    server !== undefined && (state === 'Down' || nowMs - restartedMs < RECOVERY_MS);
  return { backends, isVictim: backends.some(isAway) };
};
