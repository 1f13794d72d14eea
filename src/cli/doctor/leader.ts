// SPDX-License-Identifier: Apache-2.0
/** Checks that the operator is running, and that one of its replicas is the leader. */
import { SHARD_LABEL } from '../../base/domain/cluster/shards.ts';
import { BUILT_IN, type KubeObject } from '../../kubernetes/client/resource.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import { DEFAULT_NAME } from '../defaults.ts';
import { OWN_PODS } from '../operator-pages.ts';
import { leaderlessShards, operatorSentence, operatorState } from '../operator-state.ts';
import type { Check, CheckContext } from './check.ts';

const deploymentsOf = async ({
  cluster,
  operator,
}: CheckContext): Promise<readonly KubeObject[]> => {
  const query = { namespace: operator, labelSelector: OWN_PODS };
  return (await cluster.list({ type: BUILT_IN.deployments, ...query })).items;
};

const scaleUpCommand = (deployments: readonly KubeObject[], namespace: string): string =>
  `kubectl scale deployment ${deployments.map(({ metadata }) => metadata.name).join(' ')} -n ${namespace} --replicas=2`;

export const leader: Check = async (context) => {
  const { cluster, operator } = context;
  const state = await operatorState(cluster, operator);
  const says = operatorSentence(state, operator);
  if (state.missing !== '') return [{ state: 'unknown', says }];
  if (state.leader !== '') return [{ state: 'fine', says }];
  if (state.replicas === 0) {
    const deployments = await deploymentsOf(context);
    const install = `helm install ${DEFAULT_NAME} charts/homeostat -n ${operator} --create-namespace --wait`;
    const command = deployments.length === 0 ? install : scaleUpCommand(deployments, operator);
    return [
      { state: 'problem', says: `no operator pod is running in ${operator}`, mend: [command] },
    ];
  }
  const stopped = (await deploymentsOf(context)).filter(
    (each) => at(each, 'spec', 'replicas') === 0,
  );
  const shards = leaderlessShards(state).join();
  const selector = shards === '' ? OWN_PODS : `'${OWN_PODS},${SHARD_LABEL} in (${shards})'`;
  const commands = [
    ...(stopped.length > 0 ? [scaleUpCommand(stopped, operator)] : []),
    `kubectl get pods -n ${operator}`,
    `kubectl logs -n ${operator} -l ${selector} --tail=20`,
  ];
  return [{ state: 'problem', says, mend: commands }];
};
