// SPDX-License-Identifier: Apache-2.0
/**
 * With shards, the chart runs an OpenTelemetry Collector on each node. Checks that it is ready on all of them: its
 * Service never leads to another node, so a node without it loses its telemetry.
 */
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import { countAt } from '../../kubernetes/objects/raw-json.ts';
import { KINDS } from '../kinds.ts';
import type { Check, CheckContext, Finding } from './check.ts';
import { installationOf } from './installation.ts';
import { nameList } from './name-list.ts';

const OS = 'kubernetes.io/os';
const MAX_NAMED = 3;

/** The DaemonSet selects only Linux nodes, so its status does not count the others. */
const nonLinuxFindings = async ({ cluster }: CheckContext): Promise<readonly Finding[]> => {
  const labelSelector = `${OS}!=linux`;
  const { items, missing } = await cluster.list({ type: BUILT_IN.nodes, labelSelector });
  if (missing !== '')
    return [
      {
        state: 'unknown',
        says: `cannot check that all nodes run Linux, as the Collector needs: ${missing}`,
      },
    ];
  const names = items
    .filter(({ metadata }) => metadata.labels?.[OS] !== 'linux')
    .map(({ metadata }) => metadata.name);
  if (names.length === 0) return [];
  const says = `the Collector runs only on Linux, so pods on Windows and other nodes (${nameList(names, MAX_NAMED)}) cannot reach it, and their telemetry is lost: send it through a gateway on a Linux node, or read their metrics from Prometheus`;
  return [{ state: 'warning', says, mend: [`kubectl get nodes -l '${labelSelector}'`] }];
};

export const collector: Check = async (context) => {
  const { namespace, leaseName, shards = [] } = await installationOf(context);
  if (shards.length === 0) return [];
  const name = `${leaseName}-collector`;
  const daemonSet = await context.cluster.get(KINDS.daemonSets, { namespace, name });
  if (daemonSet === null) return [];
  const nodes = countAt(daemonSet, 0, 'status', 'desiredNumberScheduled');
  const ready = countAt(daemonSet, 0, 'status', 'numberReady');
  const says = `the Collector ${name} is ready on ${ready} of ${nodes} nodes`;
  const nonLinux = await nonLinuxFindings(context);
  if (nodes > 0 && ready >= nodes) return [{ state: 'fine', says }, ...nonLinux];
  const commands = [
    `kubectl get pods -n ${namespace} -l app.kubernetes.io/name=homeostat-collector -o wide`,
    `kubectl describe daemonset ${name} -n ${namespace}`,
  ];
  return [
    { state: 'problem', says: `${says}; telemetry from the others is lost`, mend: commands },
    ...nonLinux,
  ];
};
