// SPDX-License-Identifier: Apache-2.0
/**
 * The fields that most users need. A CRD cannot hide the others, so their descriptions begin with "Advanced:" in
 * `kubectl explain`, and the reference pages list them last. A new field is advanced unless it is added here.
 */
import type { StructuralSchema } from './structural-schema.ts';

export const ADVANCED = 'Advanced: ';

/** The path of an object, and the paths of some of its fields. */
const withFields = (path: string, ...names: string[]): string[] => [
  path.replace(/\[\]$/, ''),
  ...names.map((name) => `${path}.${name}`),
];

const trigger = (name: string, ...settings: string[]) =>
  withFields(`spec.triggers[].${name}`, ...settings);

const action = (name: string, ...settings: string[]) =>
  withFields(`spec.actions[].${name}`, ...settings);

const SELECTION = ['apiVersion', 'kind', 'resourceName', 'selector', 'selector.matchLabels'];

/** What the recommended policy uses, with the chart's values for it, and how to select single workloads. */
export const POLICY_CORE: readonly string[] = [
  'spec.mode',
  ...withFields('spec.targets[]', 'name', ...SELECTION),
  ...withFields('spec.triggers[]', 'name'),
  ...trigger('unavailable'),
  ...trigger('crashLoop'),
  ...trigger('memoryLeak'),
  ...trigger('errorRate'),
  ...trigger('latency'),
  ...trigger('rolloutRegression'),
  ...trigger('slowQuery'),
  ...trigger('deadlock'),
  ...trigger('livelock'),
  ...trigger('backlog'),
  ...trigger('volumeFilling', 'reportOnly'),
  ...trigger('alert', 'severities', 'reportOnly'),
  ...withFields('spec.actions[]', 'name', 'mode', 'waive'),
  ...action('restart', 'argoRollouts'),
  ...action('resize', 'byPercent', 'maxMemory'),
  ...action('rollback', 'argoRollouts'),
  ...action('revert'),
  ...action('restartWorkload'),
  ...action('raiseLimit', 'maxMemory', 'maxCpu'),
];

export const CLUSTER_POLICY_CORE: readonly string[] = [
  ...withFields('spec.namespaceSelector', 'matchLabels'),
  ...POLICY_CORE,
];

export const INVARIANT_CORE: readonly string[] = [
  ...withFields('spec.target', 'kind', 'resourceName', 'selector', 'selector.matchLabels'),
  ...withFields('spec.minReady', 'replicas'),
  ...withFields('spec.maxErrorRate', 'rate'),
  ...withFields('spec.latencySLO', 'p50', 'p95', 'p99'),
  'spec.enforcement',
  'spec.for',
];

/** Marks the outermost fields that are not in the core. What is inside one of them needs no mark of its own. */
export const markAdvanced = (
  schema: StructuralSchema,
  core: readonly string[] | undefined,
  path = 'spec',
): StructuralSchema => {
  const { items, properties } = schema;
  if (core === undefined) return schema;
  if (items !== undefined) return { ...schema, items: markAdvanced(items, core, `${path}[]`) };
  if (properties === undefined) return schema;
  const marked = Object.entries(properties).map(([name, field]) => [
    name,
    core.includes(`${path}.${name}`)
      ? markAdvanced(field, core, `${path}.${name}`)
      : { ...field, description: `${ADVANCED}${field.description}` },
  ]);
  return { ...schema, properties: Object.fromEntries(marked) };
};
