// SPDX-License-Identifier: Apache-2.0
/** What is read about the container whose limit is raised. */
import type { PodFacts, WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { TrialSpec } from '../../../../base/domain/actions/trial.ts';
import { collectionOf } from '../../../../base/domain/cluster/workload-kinds.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { SCALERS } from '../../../../kubernetes/objects/replica-owner.ts';
import { containerIn, templateOf } from './edit.ts';
import { RESOURCES, type Resource } from './resources.ts';

/** What the checks of a higher limit need, for the action and for the printed command alike. */
export interface LimitFacts {
  readonly workload: WorkloadFacts;
  readonly target: PodFacts;
  readonly rawTarget: unknown;
  readonly peers: readonly PodFacts[];
  readonly container: string;
  readonly params: {
    readonly resource?: Resource | undefined;
    readonly method?: 'InPlace' | 'Template' | undefined;
  };
  readonly trial?: TrialSpec | undefined;
  /** The results of {@link reads} and {@link dependencies}; `undefined` for what could not be read. */
  readonly read?: Readonly<Record<string, unknown>>;
  readonly dependencies?: Readonly<Record<string, unknown>>;
}

export const CORE = { group: '', version: 'v1' } as const;

export const reads = ({ ref: { kind, namespace, name } }: Pick<WorkloadFacts, 'ref'>) => ({
  workload: { ...collectionOf(kind), namespace, name },
  quotas: { ...CORE, resource: 'resourcequotas', namespace },
  ranges: { ...CORE, resource: 'limitranges', namespace },
  hpas: { ...SCALERS[0].place, namespace },
});

export const dependencies = (facts: Pick<LimitFacts, 'target' | 'params' | 'trial'>) => {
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

export const resourceOf = ({ params, trial }: Pick<LimitFacts, 'params' | 'trial'>): Resource =>
  params.resource ??
  ((
    trial
      ? [RESOURCES.cpu.type, 'CpuBursts'].includes(trial.suspicion ?? '')
      : 'maxCpu' in params && !('maxMemory' in params)
  )
    ? 'cpu'
    : 'memory');

export const inPod = ({ rawTarget, container }: LimitFacts) => containerIn(rawTarget, container);

export const inTemplate = ({ read, container }: LimitFacts) =>
  containerIn(templateOf(read?.['workload']), container);

/** As the pod's spec has it; 0: the container has none of its own. */
export const presentLimit = (facts: LimitFacts): number =>
  amountAt(inPod(facts)?.spec, 'resources', 'limits', resourceOf(facts)) ?? 0;

export const changesTemplate = ({ params }: LimitFacts): boolean => params.method === 'Template';

export const isGuaranteed = ({ rawTarget }: LimitFacts): boolean =>
  textAt(rawTarget, 'status', 'qosClass') === 'Guaranteed';

export const templateHasRequest = (facts: LimitFacts): boolean =>
  at(inTemplate(facts)?.spec, 'resources', 'requests', resourceOf(facts)) !== undefined;

/** A pod keeps its QoS class, and a request that a template omits is as high as the limit. */
export const raisesRequest = (facts: LimitFacts): boolean =>
  isGuaranteed(facts) || (changesTemplate(facts) && !templateHasRequest(facts));

/** How long the container ran before its last OOM kill, if it is memory that it lacks. */
export const oomRunMs = (facts: LimitFacts): number | undefined =>
  resourceOf(facts) === 'memory'
    ? observedPod(facts.rawTarget)?.oomRunsMs?.[facts.container]
    : undefined;

export const containerText = ({ container, workload: { ref } }: LimitFacts): string =>
  `container ${container} of ${ref.kind} ${ref.namespace}/${ref.name}`;

/** The fields of the template that get the new value. */
export const templateFields = (facts: LimitFacts): readonly string[] =>
  ['limits', ...(isGuaranteed(facts) && templateHasRequest(facts) ? ['requests'] : [])].map(
    (amounts) => `resources.${amounts}.${resourceOf(facts)}`,
  );
