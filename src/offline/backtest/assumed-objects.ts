// SPDX-License-Identifier: Apache-2.0
/** Stands in for the objects of a recording that has none: each service of its telemetry is taken to be a Deployment. */
import { timeText } from '../../base/domain/runtime/clock.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import type { ModelObject } from '../simulate/api-server.ts';
import type { Life } from './lives.ts';
import { rebuiltPod } from './past-pods.ts';
import type { Heard, Recording } from './recording.ts';

/** So long before the recording that no fault is blamed on the creation of its workload. */
const AGE_MS = 7 * 86_400_000;
const NAME = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;
/** What a ReplicaSet or a StatefulSet appends to the name of the workload. */
export const POD_SUFFIX = /(-[bcdfghjklmnpqrstvwxz2-9]{5,10})?-[a-z0-9]+$/;

const workloadOf = ({ service = '', name }: Heard): string =>
  NAME.test(service) ? service : name.replace(POD_SUFFIX, '');

const deploymentOf = (own: readonly [Heard, ...Heard[]], recording: Recording): readonly Life[] => {
  const [name, { namespace }] = [workloadOf(own[0]), own[0]];
  const fromMs = recording.fromMs - AGE_MS;
  const named = [...new Set(own.flatMap(({ containers = [] }) => containers))];
  const containers = (named.length > 0 ? named : [name]).map((each) => ({ name: each }));
  const labels = { app: name, 'pod-template-hash': 'assumed' };
  const lifeOf = (kind: string, owner?: ModelObject): Life => {
    const ownerReferences = owner && [
      {
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        name,
        uid: owner.metadata.uid,
        controller: true,
      },
    ];
    const metadata = {
      name,
      namespace,
      uid: hashName(kind, [namespace, name]),
      resourceVersion: '1',
      generation: 1,
      creationTimestamp: timeText(fromMs),
      labels,
      annotations: { 'deployment.kubernetes.io/revision': '1' },
      ...(ownerReferences && { ownerReferences }),
    };
    const spec = {
      selector: { matchLabels: { app: name } },
      template: { metadata: { labels }, spec: { containers } },
    };
    // It is listed after the end, so that its replicas follow the pods that are heard.
    const first = {
      atMs: recording.toMs + AGE_MS,
      object: { apiVersion: 'apps/v1', kind, metadata, spec },
    };
    return { first, later: [], fromMs, untilMs: Number.POSITIVE_INFINITY };
  };
  const deployment = lifeOf('Deployment');
  const replicaSet = lifeOf('ReplicaSet', deployment.first.object);
  return [deployment, replicaSet, ...own.map((pod) => rebuiltPod(pod, replicaSet, [], recording))];
};

/** Returns the objects for the pods whose name and namespace the telemetry has. */
export const assumedObjects = (recording: Recording): readonly Life[] => {
  const named = recording.pods.filter(({ namespace, name }) => namespace !== '' && name !== '');
  // A pod may be heard with its uid from its SDK, and without from a Collector.
  const withUid = new Set(
    named.flatMap(({ namespace, name, uid }) => (uid ? `${namespace}/${name}` : [])),
  );
  const pods = named.filter(
    ({ namespace, name, uid }) => uid !== '' || !withUid.has(`${namespace}/${name}`),
  );
  return [...Map.groupBy(pods, (pod) => `${pod.namespace}/${workloadOf(pod)}`).values()].flatMap(
    (own) => deploymentOf(own as [Heard, ...Heard[]], recording),
  );
};
