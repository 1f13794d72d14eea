// SPDX-License-Identifier: Apache-2.0

import type { ApiReply, ApiRequest, ClusterPort } from '../../base/domain/cluster/cluster.ts';
import { WORKLOAD_KINDS } from '../../base/domain/cluster/workload-kinds.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { raiseLimit } from '../../control/healing/actions/raise-limit/action.ts';
import type { Action } from '../../control/healing/execute/action.ts';
import { WATCHED } from '../../kubernetes/cache/cluster-state.ts';
import { refuse } from '../simulate/answers.ts';
import { ModelApiServer, type ModelObject } from '../simulate/api-server.ts';
import type { Change } from './history.ts';

/** Ends the answer to a question for a kind of which nothing was recorded. */
export const NOT_RECORDED = 'are not among the objects';

/** Kinds that many namespaces do without: no such object is taken to mean that there was none. */
const MAY_BE_NONE = [
  ...[...WATCHED, ...WORKLOAD_KINDS].map(({ resource }) => resource),
  'poddisruptionbudgets',
  'networkpolicies',
  'verticalpodautoscalers',
];

/** Kinds that an operator does without if it may not read them: unless they are recorded, it is such an operator. */
const OPTIONAL_READS = ['configmaps', 'jobs', 'persistentvolumeclaims', 'serviceaccounts'];

/** Where the API server keeps an object. */
export const placeOf = ({
  apiVersion = '',
  kind = '',
}: Pick<ModelObject, 'apiVersion' | 'kind'>) => ({
  group: apiVersion.split('/').at(-2) ?? '',
  resource: `${kind.toLowerCase().replace(/cy$/, 'cie').replace(/ss$/, 'sse')}s`,
});

/** A model of the API server in which the objects change as they once did. */
export class PastCluster implements ClusterPort {
  readonly server: ModelApiServer;
  /** Plural names of the kinds of which there are objects. */
  readonly recorded: ReadonlySet<string>;
  /** False: the objects do not say who has written their fields. */
  readonly hasManagers: boolean;
  readonly #clock: Clock;
  readonly #changes: readonly Change[];
  #next = 0;

  constructor(clock: Clock, changes: readonly Change[]) {
    this.server = new ModelApiServer(clock, { unaudited: true });
    this.recorded = new Set(changes.map(({ object }) => placeOf(object).resource));
    this.hasManagers = changes.some(({ object }) => 'managedFields' in object.metadata);
    this.#clock = clock;
    this.#changes = changes;
    for (const name of new Set(changes.flatMap(({ object }) => object.metadata.namespace ?? []))) {
      const labels = { 'kubernetes.io/metadata.name': name };
      this.server.put({ group: '', resource: 'namespaces' }, { metadata: { name, labels } });
    }
    this.catchUp();
  }

  /** Makes the changes that are due by the clock. */
  catchUp(): void {
    for (; ; this.#next += 1) {
      const change = this.#changes[this.#next];
      if (change === undefined || change.atMs > this.#clock.wallMs()) return;
      const { object, isGone = false } = change;
      const place = placeOf(object);
      // Pods of a StatefulSet follow each other under one name.
      const isSame = this.server.find(place, object.metadata)?.metadata.uid === object.metadata.uid;
      if (isGone === isSame) this.server.remove(place, object.metadata);
      if (!isGone) this.server.put(place, object);
    }
  }

  knows(resource: string): boolean {
    return this.recorded.has(resource) || MAY_BE_NONE.includes(resource);
  }

  /** Recordings seldom have what bounds a higher limit. The action is shown all the same, with a note. */
  withRecordedReads(action: Action): Action {
    if (action.id !== raiseLimit.id) return action;
    const recorded = (places: ReturnType<NonNullable<Action['reads']>> = {}) =>
      Object.fromEntries(Object.entries(places).filter(([, { resource }]) => this.knows(resource)));
    return {
      ...action,
      reads: (workload) => recorded(action.reads?.(workload)),
      dependencies: (facts) => recorded(action.dependencies?.(facts)),
    };
  }

  send(request: ApiRequest): Promise<ApiReply> {
    const { group, resource } = request;
    const status = OPTIONAL_READS.includes(resource) ? 403 : 503;
    const isKnown = group === 'homeostat.dev' || this.knows(resource);
    return Promise.resolve(
      isKnown
        ? this.server.handle('backtest', request)
        : refuse(status, 'NotRecorded', `${resource} ${NOT_RECORDED}`),
    );
  }
}
