// SPDX-License-Identifier: Apache-2.0
/** Reads an Argo Rollout, and what its controller adds to other objects. */
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import { parseJson } from '../../base/domain/runtime/json.ts';
import { at, countAt, listAt, textAt, textsAt } from './raw-json.ts';

/** Label of its pods. The controller also writes it into the selectors of the Rollout's Services. */
export const ARGO_HASH = 'rollouts-pod-template-hash';

const ANALYSES = [
  ['canary', 'currentStepAnalysisRunStatus'],
  ['canary', 'currentBackgroundAnalysisRunStatus'],
  ['blueGreen', 'prePromotionAnalysisRunStatus'],
  ['blueGreen', 'postPromotionAnalysisRunStatus'],
] as const;

const analysisOf = (status: unknown): string => {
  const run = ANALYSES.map((path) => at(status, ...path)).find(
    (each) => textAt(each, 'name') !== '' && textAt(each, 'status') !== 'Successful',
  );
  if (run !== undefined) return `AnalysisRun ${textAt(run, 'name')}`;
  const experiment = textAt(status, 'canary', 'currentExperiment');
  return experiment && `Experiment ${experiment}`;
};

export const argoFacts = (raw: unknown): Pick<WorkloadFacts, 'rollout' | 'argo'> => {
  const [spec, status] = [at(raw, 'spec'), at(raw, 'status')];
  const canary = at(spec, 'strategy', 'canary');
  const share = (field: string): string =>
    String(at(canary ?? at(spec, 'strategy', 'blueGreen'), field) ?? '25%');
  const current = textAt(status, 'currentPodHash');
  const isUpdating = current !== textAt(status, 'stableRS') && at(status, 'abort') !== true;
  const active = canary === undefined && textAt(status, 'blueGreen', 'activeSelector');
  const analysis = isUpdating && analysisOf(status);
  const { kind = '', name } = textsAt(spec, 'workloadRef');
  return {
    rollout: {
      strategy: canary === undefined ? 'BlueGreen' : 'RollingUpdate',
      maxSurge: share('maxSurge'),
      maxUnavailable: share('maxUnavailable'),
      minReadySeconds: countAt(spec, 0, 'minReadySeconds'),
    },
    argo: {
      current,
      isUpdating,
      ...(active && { active }),
      ...(analysis && { analysis }),
      ...(name && { workloadRef: { kind, name } }),
    },
  };
};

/** Maps the members of an object, and drops those that become empty; `undefined`: none is left. */
const pruned = (object: unknown, map: (value: unknown, key: string) => unknown) => {
  const entries = Object.entries(Object(object))
    .map(([key, value]) => [key, map(value, key)] as const)
    .filter(([, value]) => value !== undefined && !(Array.isArray(value) && value.length === 0));
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
};

const isInjected = (term: unknown): boolean =>
  listAt(at(term, 'podAffinityTerm') ?? term, 'labelSelector', 'matchExpressions').some(
    (each) => at(each, 'key') === ARGO_HASH && at(each, 'operator') === 'In',
  );

/** The template of a ReplicaSet without the hash, the ephemeral metadata and the anti-affinity of the strategy. */
export const argoTemplateOf = (replicaSet: unknown): unknown => {
  const { metadata, spec } = Object(at(replicaSet, 'spec', 'template'));
  const ephemeral = parseJson(
    textAt(replicaSet, 'metadata', 'annotations', 'rollout.argoproj.io/ephemeral-metadata'),
  );
  const own = (part: string) =>
    pruned(at(metadata, part), (value, key) =>
      key === ARGO_HASH || at(ephemeral, part, key) !== undefined ? undefined : value,
    );
  const affinity = pruned(at(spec, 'affinity'), (value, key) =>
    key === 'podAntiAffinity'
      ? pruned(value, (terms) => listAt(terms).filter((each) => !isInjected(each)))
      : value,
  );
  return {
    metadata: { labels: own('labels'), annotations: own('annotations') },
    spec: spec && { ...spec, affinity },
  };
};
