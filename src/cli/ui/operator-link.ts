// SPDX-License-Identifier: Apache-2.0
/** How the console reaches the operator, and the way of the local console: through the API server. */

import type { Badge, Missing } from '../../console/model/parts.ts';
import type { ConsoleSettings } from '../../console/reader.ts';
import type { Cluster } from '../cluster.ts';
import { askOneReplica, type PodReply } from '../operator-pages.ts';
import {
  leaderlessShards,
  type OperatorState,
  operatorSentence,
  operatorState,
} from '../operator-state.ts';
import { readDifference } from '../revert-difference.ts';

/** Whether the operator runs. */
export interface Presence {
  readonly badge: Badge & { readonly detail: string };
  /** Why statuses may be out of date; empty: nothing says so. */
  readonly problems: readonly Missing[];
  /** The pod that is queried first; empty: any. */
  readonly leader: string;
  /** Shards whose responses are left out, because nobody keeps their Incidents up to date. */
  readonly leaderless: readonly string[];
}

/** The operator as one user reaches it. Its methods may throw an ApiError of the API server. */
export interface OperatorLink {
  presence(): Promise<Presence>;
  /** Merges the responses of all shards. @param path of a query route, such as `/telemetry/graph?limit=5` */
  query(path: string, presence: Presence | undefined): Promise<PodReply>;
  /** What the revert of a HealingAction changes in the objects that the user may read. */
  difference(action: { readonly namespace: string; readonly name: string }): Promise<PodReply>;
}

type Settings = Pick<ConsoleSettings, 'program' | 'operatorNamespace'>;

/** Says that shards have no leader. @param isPartial their workloads are not listed */
export const leaderlessProblem = (
  shards: readonly string[],
  isPartial: boolean,
  command: string | null,
): Missing => {
  const message = `There is no leader in shard ${shards.join(', ')}, so nothing is detected or healed in its namespaces, and their statuses are out of date.`;
  return { what: 'a shard', reason: 'NoOperator', isPartial, message, command };
};

const badgeOf = (state: OperatorState, place: string): Presence['badge'] => {
  const detail =
    state.missing === ''
      ? operatorSentence(state, place)
      : `its Lease or its pods in namespace ${place} cannot be read`;
  if (state.leader !== '')
    return { health: state.ready < state.replicas ? 'warning' : 'ok', text: 'Running', detail };
  return state.missing === ''
    ? { health: 'critical', text: 'No leader', detail }
    : { health: 'unknown', text: 'Unknown', detail };
};

const problemsOf = (
  state: OperatorState,
  { program, operatorNamespace }: Settings,
  operatorUrl: string | null,
): readonly Missing[] => {
  if (state.leader !== '' || state.missing !== '') return [];
  const command = `${program} doctor`;
  // A URL does not say which shard responds.
  if (state.shards !== undefined)
    return [leaderlessProblem(leaderlessShards(state), operatorUrl === null, command)];
  const message = `No operator is the leader in namespace ${operatorNamespace}, so nothing is detected or healed, and statuses are out of date. If it runs in another namespace, name that with --operator.`;
  return [{ what: 'the operator', reason: 'NoOperator', message, command }];
};

/**
 * Reads the operator's Lease and pods, and queries it through a port-forward or the API server's proxy.
 * @param operatorUrl where its query routes are, if not behind the API server
 */
export const forwardedLink = (
  cluster: Cluster,
  settings: Settings,
  operatorUrl: string | null,
): OperatorLink => ({
  presence: async () => {
    const state = await operatorState(cluster, settings.operatorNamespace);
    return {
      badge: badgeOf(state, settings.operatorNamespace),
      problems: problemsOf(state, settings, operatorUrl),
      leader: state.leader.split('_')[0] ?? '',
      leaderless: leaderlessShards(state),
    };
  },
  difference: (action) => readDifference(cluster, settings.operatorNamespace, action),
  query: (path, presence) =>
    askOneReplica(
      cluster,
      operatorUrl ?? settings.operatorNamespace,
      { path, leader: presence?.leader ?? '' },
      // Only health depends on Incidents.
      path.startsWith('/telemetry/coverage') ? presence?.leaderless : [],
    ),
});
