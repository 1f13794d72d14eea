// SPDX-License-Identifier: Apache-2.0
/** An agent that reads the menu from a {@link RevertStage}, and proposes. */
import { PROPOSALS } from '../../../src/api/healing-proposal.ts';
import { basisOf, menuOf } from '../../../src/control/investigator/menu/menu.ts';
import { ClusterIndex } from '../../../src/kubernetes/cache/cluster-index.ts';
import { WATCHED } from '../../../src/kubernetes/cache/cluster-state.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { type RevertStage, WEB } from './revert-stage.ts';

export const factsOn = ({ server }: RevertStage) => {
  const state = new ClusterIndex();
  for (const type of WATCHED)
    for (const object of server.peek(type)) {
      const { namespace = '', name } = object.metadata;
      state.apply({ resource: type.resource, namespace, name, object });
    }
  return {
    incident: state.incidents(WEB.namespace).at(-1),
    workloads: state.workloads(WEB.namespace).map((workload) => ({
      workload,
      pods: state.podsOf(workload.ref.uid).map(({ facts }) => facts),
    })),
    actions: state.actions(WEB.namespace),
  };
};

/** Returns a reader of the proposal's status. @param more goes over its spec */
export const propose = (stage: RevertStage, entry: string, more: object = {}): (() => Json) => {
  const facts = factsOn(stage);
  const { name, uid } = facts.incident!.metadata;
  const version = menuOf(facts).find(({ id }) => id === entry)?.version;
  const count = String(stage.server.peek(PROPOSALS).length).padStart(3, '0');
  const metadata = { namespace: WEB.namespace, name: `proposal-${count}` };
  const spec = {
    incidentRef: { name, uid },
    basis: basisOf(facts),
    madeAt: new Date(stage.clock.wallMs()).toISOString(),
    entry,
    ...(version && { targetVersion: version }),
    proposer: 'agent',
    source: 'some-model',
    sentence: 'It is stuck.',
    ...more,
  };
  stage.server.put(PROPOSALS, { metadata, spec });
  return () => stage.server.find(PROPOSALS, metadata)?.status;
};
