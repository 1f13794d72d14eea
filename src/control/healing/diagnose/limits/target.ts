// SPDX-License-Identifier: Apache-2.0
/**
 * The facts about a container whose memory or CPU limit is to be raised, and questions about them. The action
 * `raiseLimit` and the advice in advice.ts share these, so that both pass the same checks.
 */

import type { PodFacts, WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { TrialSpec } from '../../../../base/domain/actions/trial.ts';
import { collectionOf } from '../../../../base/domain/cluster/workload-kinds.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { SCALERS } from '../../../../kubernetes/objects/replica-owner.ts';
import { containerIn, templateOf } from './edit.ts';
import { RESOURCES, type Resource } from './resources.ts';

export interface LimitFacts {
  readonly workload: WorkloadFacts;
  /** The pod in which the shortage shows. */
  readonly target: PodFacts;
  /** The same pod, as the API server returned it. */
  readonly rawTarget: unknown;
  /** The pods of the workload. */
  readonly peers: readonly PodFacts[];
  readonly container: string;
  readonly params: {
    readonly resource?: Resource | undefined;
    readonly method?: 'InPlace' | 'Template' | undefined;
  };
  readonly trial?: TrialSpec | undefined;
  /** The pod may be restarted next, so the quotas must keep what they have left for its replacement. */
  readonly mayBeReplaced?: boolean;
  /** What other resizes are about to take from the quotas. */
  readonly pendingBytes?: number;
  /** The results of {@link reads} and {@link dependencies}; `undefined` for what could not be read. */
  readonly read?: Readonly<Record<string, unknown>>;
  readonly dependencies?: Readonly<Record<string, unknown>>;
}

export const CORE = { group: '', version: 'v1' } as const;

/** The objects that every check of a higher limit reads. */
export const reads = ({ ref: { kind, namespace, name } }: Pick<WorkloadFacts, 'ref'>) => ({
  workload: { ...collectionOf(kind), namespace, name },
  quotas: { ...CORE, resource: 'resourcequotas', namespace },
  ranges: { ...CORE, resource: 'limitranges', namespace },
  hpas: { ...SCALERS[0].place, namespace },
});

/** The objects that the operator may lack the permission to read, or whose API may not be installed. */
export const dependencies = (facts: Pick<LimitFacts, 'target' | 'params' | 'trial'>) => {
  const { namespace, nodeName: name } = facts.target;
  const needsNodeUsage = name !== null && resourceOf(facts) === 'memory';
  return {
    vpas: {
      group: 'autoscaling.k8s.io',
      version: 'v1',
      resource: 'verticalpodautoscalers',
      namespace,
    },
    ...(name !== null && { node: { ...CORE, resource: 'nodes', name } }),
    ...(needsNodeUsage && {
      usage: { group: 'metrics.k8s.io', version: 'v1beta1', resource: 'nodes', name },
    }),
  };
};

export const amountAt = (object: unknown, ...path: readonly string[]): number | null =>
  parseQuantity(String(at(object, ...path)));

/**
 * Returns the resource to raise. The policy's step may name it. If not, a trial raises the one that it suspects.
 * Without a trial it is memory, unless the step sets only `maxCpu`.
 */
export const resourceOf = ({ params, trial }: Pick<LimitFacts, 'params' | 'trial'>): Resource => {
  if (params.resource) return params.resource;
  if (trial) {
    const suspectsCpu = [RESOURCES.cpu.type, 'CpuBursts'].includes(trial.suspicion ?? '');
    return suspectsCpu ? 'cpu' : 'memory';
  }
  const hasOnlyCpuMaximum = 'maxCpu' in params && !('maxMemory' in params);
  return hasOnlyCpuMaximum ? 'cpu' : 'memory';
};

/** Finds the container in the pod's spec. */
export const inPod = ({ rawTarget, container }: Pick<LimitFacts, 'rawTarget' | 'container'>) =>
  containerIn(rawTarget, container);

export const restartsOnResize = (container: unknown, resource: Resource): boolean =>
  listAt(container, 'resizePolicy').some(
    (each) =>
      textAt(each, 'resourceName') === resource && textAt(each, 'restartPolicy') !== 'NotRequired',
  );

/** Finds the container in the workload's pod template. */
export const inTemplate = ({ read, container }: LimitFacts) =>
  containerIn(templateOf(read?.['workload']), container);

/** Returns the limit in the pod's spec, or 0 if the container has none of its own. */
export const presentLimit = (facts: LimitFacts): number =>
  amountAt(inPod(facts)?.spec, 'resources', 'limits', resourceOf(facts)) ?? 0;

export const changesTemplate = ({ params }: LimitFacts): boolean => params.method === 'Template';

/** Returns whether the containers make the pod Guaranteed. With pod-level resources, only those decide its class. */
export const isGuaranteed = ({ rawTarget }: Pick<LimitFacts, 'rawTarget'>): boolean =>
  textAt(rawTarget, 'status', 'qosClass') === 'Guaranteed' &&
  at(rawTarget, 'spec', 'resources', 'limits') === undefined;

export const templateHasRequest = (facts: LimitFacts): boolean =>
  at(inTemplate(facts)?.spec, 'resources', 'requests', resourceOf(facts)) !== undefined;

/**
 * Returns whether the request rises with the limit. In a Guaranteed pod it must, because the pod keeps that QoS class
 * only while both are equal. And if the template has no request, new pods get their limit as their request.
 */
export const raisesRequest = (facts: LimitFacts): boolean =>
  isGuaranteed(facts) || (changesTemplate(facts) && !templateHasRequest(facts));

/** Returns how long the container ran before its last OOM kill, if the resource is memory. */
export const oomRunMs = (facts: LimitFacts): number | undefined =>
  resourceOf(facts) === 'memory'
    ? observedPod(facts.rawTarget)?.oomRunsMs?.[facts.container]
    : undefined;

export const containerText = ({ container, workload: { ref } }: LimitFacts): string =>
  `container ${container} of ${ref.kind} ${ref.namespace}/${ref.name}`;

/** The fields of the template that get the new value. */
export const templateFields = (facts: LimitFacts): readonly string[] => {
  const resource = resourceOf(facts);
  const limit = `resources.limits.${resource}`;
  return isGuaranteed(facts) && templateHasRequest(facts)
    ? [limit, `resources.requests.${resource}`]
    : [limit];
};
