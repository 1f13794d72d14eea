// SPDX-License-Identifier: Apache-2.0
/**
 * Picks from the objects of an application what a fix of a bad deploy would change. Whatever else changes must not end
 * a suspension, which would deploy the bad values again. Pure.
 */
import type { GitDeploy } from '../../../api/incident-source.ts';
import { HPA, isRoute } from '../../../base/domain/cluster/restorable-kinds.ts';
import { workloadKind } from '../../../base/domain/cluster/workload-kinds.ts';
import type { ObjectName } from '../../../base/domain/diagnosis/change.ts';
import { at, listAt } from '../../../kubernetes/objects/raw-json.ts';
import { isOnlyServices } from './chart.ts';
import type { Manifest } from './kustomize.ts';
import { inputsOf, manifestsNamed } from './workload-inputs.ts';

type Objects = GitDeploy['objects'];

const valuesOf = ({ kind, keys, replicas }: Objects[number], raw: unknown): unknown => {
  if (kind === 'Service') return [at(raw, 'spec', 'selector'), at(raw, 'spec', 'ports')];
  if (isRoute(kind) || kind === HPA) return [at(raw, 'spec'), at(raw, 'metadata', 'annotations')];
  if (kind !== 'ConfigMap') return replicas ? at(raw, 'spec', 'replicas') : null;
  return ['data', 'binaryData'].map(
    (part) => keys?.map((key) => at(raw, part, key)) ?? at(raw, part),
  );
};

/** What a Service has to match. */
const endpointOf = (template: unknown): unknown => [
  at(template, 'metadata', 'labels'),
  listAt(template, 'spec', 'containers').flatMap((each) => listAt(each, 'ports')),
];

/** Returns `null` if the application has neither the workload nor one of the objects. */
export const deployInputsOf = (
  all: readonly Manifest[],
  workload: ObjectName,
  objects: Objects,
) => {
  const { namespace } = workload;
  const found = objects.map((object) =>
    manifestsNamed(all, { ...object, namespace }).map(({ raw, attached }) => [
      valuesOf(object, raw),
      // This includes a ConfigMap whose name in the cluster has a hash.
      workloadKind(object.kind) ? inputsOf(all, { ...object, namespace }) : attached,
    ]),
  );
  // The fix may keep the new values, and adapt the pods to them.
  const templates = inputsOf(all, workload)?.own;
  if (templates === undefined && found.flat().length === 0) return null;
  return { own: [found, isOnlyServices({ objects }) ? templates?.map(endpointOf) : templates] };
};
