// SPDX-License-Identifier: Apache-2.0
/** The core of the kinds and of the chart is what a newcomer meets: the examples, the recommended policy and `setup`. */
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { ADVANCED, POLICY_CORE } from '../../src/api/core-fields.ts';
import { customResourceDefinition } from '../../src/api/crd.ts';
import { valuesText } from '../../src/cli/setup/values.ts';
import { TRUSTED_NAMESPACES } from '../../src/ingestion/prometheus/settings.ts';
import { chartValues } from '../../tools/generate/chart-readme.ts';
import { RECOMMENDED_POLICY } from '../../tools/generate/recommended-policy.ts';
import { registeredKinds } from '../../tools/generate/registered.ts';
import { fieldRows } from '../../tools/generate/schema-rows.ts';
import { codeBlocks, textOf } from './markdown.ts';

/** The paths of all fields of a value, written as on the reference pages. */
const pathsIn = (value: unknown, path: string): readonly string[] => {
  if (Array.isArray(value)) return value.flatMap((each) => pathsIn(each, `${path}[]`));
  if (typeof value !== 'object' || value === null || path.endsWith('.matchLabels')) return [];
  return Object.entries(value).flatMap(([name, inside]) => [
    `${path}.${name}`,
    ...pathsIn(inside, `${path}.${name}`),
  ]);
};

const outside = (paths: readonly string[], core: readonly string[]) =>
  paths.filter((path) => !core.includes(path));

const exampleOn = (page: string) =>
  parse(codeBlocks(page).find(({ language }) => language === 'yaml')?.body ?? '');

describe.each(['HealingPolicy', 'ClusterHealingPolicy', 'InvariantSpec'])('%s', (name) => {
  const kind = registeredKinds().find((each) => each.kind === name)!;
  const core = kind.core ?? [];
  const crd = customResourceDefinition(kind);
  const rows = fieldRows(crd.spec.versions[0]!.schema.openAPIV3Schema.properties.spec, 'spec');
  const page = textOf(`docs/spec/v1alpha1/${kind.singular}.md`);

  it('marks all but the core as advanced in the CRD', () => {
    const marked = rows.filter(({ meaning }) => meaning.startsWith(ADVANCED));
    const unmarked = rows.filter(
      ({ path }) =>
        !marked.some((each) =>
          `${path.replaceAll('[]', '')}.`.startsWith(`${each.path.replaceAll('[]', '')}.`),
        ),
    );
    expect(unmarked.map(({ path }) => path).toSorted()).toEqual(core.toSorted());
  });

  it('fits into the annotation of a client-side `kubectl apply`', () => {
    expect(Buffer.byteLength(JSON.stringify(crd))).toBeLessThan(256 * 1024);
  });

  it('opens its page with an example that needs only the core', () => {
    expect(page.match(/^## .*/gm)?.slice(0, 2)).toEqual(['## Example', '## Core fields']);
    expect(exampleOn(page).kind).toBe(name);
    expect(outside(pathsIn(exampleOn(page).spec, 'spec'), core)).toEqual([]);
  });

  it('describes every field on its page, or on that of HealingPolicy', () => {
    const text =
      page + (name.startsWith('Cluster') ? textOf('docs/spec/v1alpha1/healingpolicy.md') : '');
    const missing = rows
      .filter(({ path }) => !path.includes('.matchExpressions[].'))
      .filter(
        ({ meaning }) => !text.includes(meaning.replace(ADVANCED, '').replaceAll('|', '\\|')),
      );
    expect(missing).toEqual([]);
  });
});

it("has the recommended policy's fields as the core of a policy, and few others", () => {
  const used = pathsIn(parse(textOf(RECOMMENDED_POLICY.source)).spec, 'spec');
  expect(outside(used, POLICY_CORE)).toEqual([]);
  expect(outside(POLICY_CORE, used)).toEqual([
    'spec.targets[].resourceName',
    'spec.targets[].selector.matchLabels',
    'spec.actions[].mode',
    'spec.actions[].waive',
  ]);
});

describe('the chart', () => {
  /** The README's `setup`, on a cluster in which it finds nothing. */
  const plain = {
    image: { repository: 'registry.example/team/homeostat' },
    namespace: undefined,
    offersFixes: false,
    readsLogs: true,
    trustsPrometheus: false,
    trusted: TRUSTED_NAMESPACES,
    hasFlux: false,
    ownsPods: false,
    listsNodePods: false,
    notes: [],
  };

  it('opens its values with those that `setup` writes', () => {
    expect(exampleOn(textOf('charts/homeostat/README.md'))).toEqual(parse(valuesText(plain)));
  });

  it('has all that `setup` can write as its core, and few others', () => {
    const everything = {
      ...plain,
      image: { repository: 'homeostat', tag: '1', digest: 'sha256:0' },
      namespace: 'shop',
      offersFixes: true,
      prometheus: { url: 'http://prometheus', product: 'Prometheus' },
      trustsPrometheus: true,
      trusted: [...TRUSTED_NAMESPACES, 'traefik'],
      alertmanagerUrl: 'http://alertmanager',
      trustedSenders: ['otel/gateway'],
      relays: ['otel/agent'],
      argoCdNamespace: 'cd',
      ownsPods: true,
      listsNodePods: true,
    };
    const written = pathsIn(parse(valuesText(everything)), '').map((path) => path.slice(1));
    const values = chartValues(textOf('charts/homeostat/values.yaml'));
    const paths = (isCore?: true) =>
      values.filter((each) => each.isCore === isCore).map(({ path }) => path);
    expect(written.filter((path) => paths().includes(path))).toEqual([]);
    expect([
      'imagePullSecrets',
      'notices.existingSecret',
      'recommendedPolicy.mode',
      'recommendedPolicy.waive',
    ]).toEqual(expect.arrayContaining(outside(paths(true), written)));
  });
});
