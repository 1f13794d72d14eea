// SPDX-License-Identifier: Apache-2.0
import { countAt } from '../../kubernetes/objects/raw-json.ts';
import { KINDS } from '../kinds.ts';
import type { Check } from './check.ts';
import { installationOf } from './installation.ts';

/** Checks the chart's Collector in front of the shards, if there is one. Its Service never leads to another node. */
export const collector: Check = async (patient) => {
  const { namespace, leaseName, shards = [] } = await installationOf(patient);
  if (shards.length === 0) return [];
  const name = `${leaseName}-collector`;
  const daemonSet = await patient.cluster.get(KINDS.daemonSets, { namespace, name });
  if (daemonSet === null) return [];
  const nodes = countAt(daemonSet, 0, 'status', 'desiredNumberScheduled');
  const ready = countAt(daemonSet, 0, 'status', 'numberReady');
  const says = `the Collector ${name} is ready on ${ready} of ${nodes} nodes`;
  if (nodes > 0 && ready >= nodes) return [{ state: 'fine', says }];
  const mend = [
    `kubectl get pods -n ${namespace} -l app.kubernetes.io/name=homeostat-collector -o wide`,
    `kubectl describe daemonset ${name} -n ${namespace}`,
  ];
  return [{ state: 'problem', says: `${says}; telemetry from the others is lost`, mend }];
};
