// SPDX-License-Identifier: Apache-2.0
/** Checks that the cluster has the CRDs of this version. With `crds.enabled=false`, Helm upgrades none of them. */
import { customResourceDefinition } from '../../api/crd.ts';
import { kinds as definedKinds } from '../../api/kinds.ts';
import { VERSION } from '../../api/scalars.ts';
import { registered } from '../../control/registered.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import type { Check } from './check.ts';
import { nameList } from './name-list.ts';

export const CRDS = {
  group: 'apiextensions.k8s.io',
  version: 'v1',
  resource: 'customresourcedefinitions',
  kind: 'CustomResourceDefinition',
  namespaced: false,
};

const MAX_NAMED = 3;

/** Lists the fields and the enumerated values that one schema has and another lacks. */
const schemaGaps = (wanted: unknown, other: unknown, path: string): readonly string[] => {
  if (wanted === undefined) return [];
  if (other === undefined) return [path];
  const allowed = listAt(other, 'enum');
  const below = (childPath: string, ...keys: string[]) =>
    schemaGaps(at(wanted, ...keys), at(other, ...keys), childPath);
  return [
    ...Object.keys(at(wanted, 'properties') ?? {}).flatMap((name) =>
      below(`${path}.${name}`, 'properties', name),
    ),
    ...below(`${path}[]`, 'items'),
    ...below(`${path}.*`, 'additionalProperties'),
    ...listAt(wanted, 'enum')
      .filter((value) => allowed.length > 0 && !allowed.includes(value))
      .map((value) => `${path}=${String(value)}`),
  ];
};

const schemaOf = (crd: unknown): unknown =>
  at(
    listAt(crd, 'spec', 'versions').find((each) => at(each, 'name') === VERSION),
    'schema',
    'openAPIV3Schema',
  );

export const kinds: Check = async ({ cluster, program }) => {
  const crds = await Promise.all(
    definedKinds(registered).map(async (each) => {
      const own = customResourceDefinition(each);
      const installed = await cluster.get(CRDS, own.metadata);
      return { kind: each.kind, own: schemaOf(own), installed: schemaOf(installed) };
    }),
  );
  const mend = [`${program} manifests kinds | kubectl apply --server-side --force-conflicts -f -`];
  const missing = crds.filter(({ installed }) => installed === undefined).map(({ kind }) => kind);
  if (missing.length > 0)
    return [{ state: 'problem', says: `CRDs are not installed for ${missing.join(', ')}`, mend }];
  const onlyIn = (side: 'own' | 'installed', other: 'own' | 'installed'): string =>
    nameList(
      crds.flatMap((crd) => schemaGaps(crd[side], crd[other], crd.kind)),
      MAX_NAMED,
    );
  // This comes first, because applying older CRDs would make the API server drop the newer fields.
  const newer = onlyIn('installed', 'own');
  if (newer !== '') {
    const says = `CRDs are newer than this plugin, which does not know ${newer}: upgrade the plugin to the version of the operator`;
    return [{ state: 'problem', says }];
  }
  const dropped = onlyIn('own', 'installed');
  if (dropped === '') return [{ state: 'fine', says: 'all CRDs are installed' }];
  const says = `CRDs are older than this plugin, so the API server drops or refuses ${dropped}. Upgrade the chart; with crds.enabled=false, apply the CRDs, and then your policies again`;
  return [{ state: 'problem', says, mend }];
};
