// SPDX-License-Identifier: Apache-2.0
/** Picks from the objects of an application what decides how the pods of one workload behave. Pure. */
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import { isRecord } from '../../../base/domain/runtime/json.ts';
import { at, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { referencesOf } from '../../../kubernetes/objects/template-references.ts';
import { ownValues } from './chart.ts';
import type { Manifest } from './kustomize.ts';
import { merge } from './patches.ts';

type Name = Pick<WorkloadRef, 'kind' | 'namespace' | 'name'>;

const VERSION_LABELS = { 'helm.sh/chart': null, chart: null, 'app.kubernetes.io/version': null };
/** An empty one of these is the same as none. */
const OPTIONAL_MAPS = ['metadata', 'labels', 'annotations'];
/** The order of these lists means nothing. That of variables and init containers does. */
const UNORDERED = ['containers', 'volumes', 'volumeMounts', 'ports'];

const canonical = (value: unknown, field: string): unknown => {
  if (Array.isArray(value)) {
    const items = value.map((each) => canonical(each, ''));
    const isBefore = (a: unknown, b: unknown) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1);
    return UNORDERED.includes(field) ? items.toSorted(isBefore) : items;
  }
  if (!isRecord(value)) return value ?? undefined;
  const fields = Object.keys(value)
    .toSorted()
    .map((key) => [key, canonical(value[key], key)])
    .filter(([, each]) => each !== undefined);
  const isVoid =
    fields.length === 0 && (OPTIONAL_MAPS.includes(field) || Object.keys(value).length > 0);
  return isVoid ? undefined : Object.fromEntries(fields);
};

/** Writes a value so that equal meanings give equal texts. */
export const canonicalText = (value: unknown): string =>
  JSON.stringify(canonical(value, '') ?? null);

/** Removes the labels that change with every version of a chart. */
export const withoutVersionLabels = (template: unknown): unknown =>
  merge(template, { metadata: { labels: VERSION_LABELS } });

/** These kinds are turned into a Secret. */
const SECRET_SOURCES = ['SealedSecret', 'ExternalSecret'];

const kindOf = ({ raw }: Manifest): string =>
  SECRET_SOURCES.includes(textAt(raw, 'kind')) ? 'Secret' : textAt(raw, 'kind');

const isIn = (namespace: string, { raw }: Manifest): boolean =>
  [namespace, ''].includes(textAt(raw, 'metadata', 'namespace'));

const contentsOf = (all: readonly Manifest[]): readonly string[] =>
  all
    .map(({ raw, attached }) =>
      canonicalText([merge(raw, { metadata: null, sops: null }), attached]),
    )
    .toSorted();

/** Lists the contents of all ConfigMaps and Secrets of a namespace, for a workload whose template is not known. */
export const configurationIn = (all: readonly Manifest[], namespace: string): readonly string[] =>
  contentsOf(
    all.filter((each) => isIn(namespace, each) && ['ConfigMap', 'Secret'].includes(kindOf(each))),
  );

const partsOf = (raw: unknown, { kind, name }: Name) => {
  const spec = at(raw, 'spec');
  if (kind === 'Application')
    return { own: [at(spec, 'source'), at(spec, 'sources')], references: [] };
  if (kind === 'HelmRelease') {
    const own = [
      ...['chart', 'version', 'valuesFiles'].map((field) => at(spec, 'chart', 'spec', field)),
      ...['chartRef', 'valuesFrom', 'postRenderers'].map((field) => at(spec, field)),
      ownValues(at(spec, 'values'), { kind, name, neighbours: [] }),
    ];
    const references = [...listAt(spec, 'valuesFrom'), at(spec, 'chartRef')];
    return {
      own,
      references: references.map((each) => ({
        kind: textAt(each, 'kind'),
        name: textAt(each, 'name'),
      })),
    };
  }
  const own = withoutVersionLabels(at(spec, 'template'));
  // Optional configuration is read too.
  const required = JSON.parse(JSON.stringify(own), (key, value) =>
    key === 'optional' ? undefined : value,
  );
  return { own, references: referencesOf(required) };
};

export const manifestsNamed = (all: readonly Manifest[], { kind, namespace, name }: Name) =>
  all.filter((each) => isIn(namespace, each) && kindOf(each) === kind && each.names[0] === name);

/**
 * Returns the pod template of a workload, or the chart and the values of a HelmRelease, with the objects that these
 * refer to; `null` if the objects do not have it.
 */
export const inputsOf = (all: readonly Manifest[], subject: Name) => {
  const near = all.filter((each) => isIn(subject.namespace, each));
  const found = manifestsNamed(all, subject);
  if (found.length === 0) return null;
  const parts = found.map(({ raw }) => partsOf(raw, subject));
  const wanted = new Set(
    parts.flatMap(({ references }) => references.map(({ kind, name }) => `${kind}/${name}`)),
  );
  const isWanted = (each: Manifest): boolean =>
    [...each.names, textAt(each.raw, 'spec', 'target', 'name')].some((name) =>
      wanted.has(`${kindOf(each)}/${name}`),
    );
  return {
    own: parts.map(({ own }) => own),
    attached: found.map(({ attached }) => attached),
    configuration: contentsOf(near.filter(isWanted)),
  };
};
