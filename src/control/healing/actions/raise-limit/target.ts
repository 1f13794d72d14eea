// SPDX-License-Identifier: Apache-2.0
/** What is read about the container whose limit is raised. */
import type { WorkloadFacts } from '../../../../base/domain/healing.ts';
import { parseQuantity } from '../../../../base/domain/quantity-text.ts';
import { collectionOf } from '../../../../base/domain/workload-kinds.ts';
import { observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { SCALERS } from '../../../../kubernetes/objects/replica-owner.ts';
import { containerIn, templateOf } from '../../diagnose/limits/edit.ts';
import { RESOURCES, type Resource } from '../../diagnose/limits/resources.ts';
import type { Facts } from './params.ts';

export const CORE = { group: '', version: 'v1' } as const;

export const reads = ({ ref: { kind, namespace, name } }: WorkloadFacts) => ({
  workload: { ...collectionOf(kind), namespace, name },
  quotas: { ...CORE, resource: 'resourcequotas', namespace },
  ranges: { ...CORE, resource: 'limitranges', namespace },
  hpas: { ...SCALERS[0].place, namespace },
});

export const dependencies = (facts: Facts) => {
  const { namespace, nodeName: name } = facts.target;
  return {
    vpas: {
      group: 'autoscaling.k8s.io',
      version: 'v1',
      resource: 'verticalpodautoscalers',
      namespace,
    },
    ...(name !== null && { node: { ...CORE, resource: 'nodes', name } }),
    ...(name !== null &&
      resourceOf(facts) === 'memory' && {
        usage: { group: 'metrics.k8s.io', version: 'v1beta1', resource: 'nodes', name },
      }),
  };
};

export const amountAt = (object: unknown, ...path: readonly string[]): number | null =>
  parseQuantity(String(at(object, ...path)));

export const resourceOf = ({ params, trial }: Facts): Resource =>
  params.resource ?? (trial?.suspicion === RESOURCES.cpu.type ? 'cpu' : 'memory');

export const inPod = ({ rawTarget, container }: Facts) => containerIn(rawTarget, container);

export const inTemplate = ({ read, container }: Facts) =>
  containerIn(templateOf(read?.['workload']), container);

/** As the pod's spec has it; 0: the container has none of its own. */
export const presentLimit = (facts: Facts): number =>
  amountAt(inPod(facts)?.spec, 'resources', 'limits', resourceOf(facts)) ?? 0;

export const isOfTemplate = ({ params }: Facts): boolean => params.method === 'Template';

export const isGuaranteed = ({ rawTarget }: Facts): boolean =>
  textAt(rawTarget, 'status', 'qosClass') === 'Guaranteed';

export const templateHasRequest = (facts: Facts): boolean =>
  at(inTemplate(facts)?.spec, 'resources', 'requests', resourceOf(facts)) !== undefined;

/** A pod keeps its QoS class, and a request that a template omits is as high as the limit. */
export const raisesRequest = (facts: Facts): boolean =>
  isGuaranteed(facts) || (isOfTemplate(facts) && !templateHasRequest(facts));

/** How long the container ran before its last OOM kill, if it is memory that it lacks. */
export const oomRunMs = (facts: Facts): number | undefined =>
  resourceOf(facts) === 'memory'
    ? observedPod(facts.rawTarget)?.oomRunsMs?.[facts.container]
    : undefined;

export const containerText = ({ container, workload: { ref } }: Facts): string =>
  `container ${container} of ${ref.kind} ${ref.namespace}/${ref.name}`;
