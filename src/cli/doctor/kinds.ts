// SPDX-License-Identifier: Apache-2.0
/**
 * Checks that the cluster has the CRDs of this version, with all their fields. With `crds.enabled=false`, Helm
 * upgrades none of them.
 */
import { customResourceDefinition } from '../../api/crd.ts';
import { kinds as definedKinds } from '../../api/kinds.ts';
import { VERSION } from '../../api/scalars.ts';
import { registered } from '../../control/registered.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { hasResource } from '../../kubernetes/client/discovery.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { KINDS } from '../kinds.ts';
import type { Check, Finding } from './check.ts';
import { nameList } from './name-list.ts';

const OWN_KINDS = [
  KINDS.policies,
  KINDS.clusterPolicies,
  KINDS.actions,
  KINDS.approvals,
  KINDS.incidents,
  KINDS.invariants,
  KINDS.holds,
  KINDS.groups,
  KINDS.verdicts,
  KINDS.trackRecords,
];

export const CRDS = {
  group: 'apiextensions.k8s.io',
  version: 'v1',
  resource: 'customresourcedefinitions',
  kind: 'CustomResourceDefinition',
  namespaced: false,
};

const MAX_NAMED = 3;
/** Without this field, a step that should ask for approval runs in the mode of its policy. */
const STEP_MODE = 'spec.actions[].mode';

/** Lists the fields and the enumerated values that an installed schema lacks. Additional ones do no harm. */
const schemaGaps = (wanted: unknown, installed: unknown, path: string): readonly string[] => {
  if (wanted === undefined) return [];
  if (installed === undefined) return [path];
  const allowed = listAt(installed, 'enum');
  const below = (childPath: string, ...keys: string[]) =>
    schemaGaps(at(wanted, ...keys), at(installed, ...keys), childPath);
  return [
    ...Object.keys(at(wanted, 'properties') ?? {}).flatMap((name) =>
      below(path === '' ? name : `${path}.${name}`, 'properties', name),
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

/** Describes each CRD that is older than this program. @throws ApiError */
const outdatedKinds = async (cluster: Cluster, missing: readonly string[]) => {
  const reads = definedKinds(registered).map(async (kind) => {
    if (missing.includes(kind.kind)) return [];
    const wanted = customResourceDefinition(kind);
    const installed = await cluster.get(CRDS, wanted.metadata);
    const fields = schemaGaps(schemaOf(wanted), schemaOf(installed) ?? {}, '');
    return fields.length === 0
      ? []
      : { fields, text: `${kind.kind} lacks ${nameList(fields, MAX_NAMED)}` };
  });
  return (await Promise.all(reads)).flat();
};

export const kinds: Check = async ({ cluster, program }) => {
  const known = await Promise.all(OWN_KINDS.map((type) => hasResource(cluster.transport, type)));
  const missing = OWN_KINDS.filter((_, i) => known[i] === false).map(({ kind }) => kind);
  const commands = [
    `${program} manifests kinds | kubectl apply --server-side --force-conflicts -f -`,
  ];
  const findings: Finding[] = [];
  if (missing.length > 0) {
    const says = `CRDs are not installed for ${missing.join(', ')}`;
    findings.push({ state: 'problem', says, mend: commands });
  }
  if (missing.length === OWN_KINDS.length) return findings;
  try {
    const old = await outdatedKinds(cluster, missing);
    if (old.length === 0)
      return findings.length > 0 ? findings : [{ state: 'fine', says: 'all CRDs are installed' }];
    const isUnsafe = old.some(({ fields }) => fields.includes(STEP_MODE));
    const risk = isUnsafe
      ? ' The `mode` of a step is dropped, so a step that should ask may act alone.'
      : '';
    const says = `CRDs are older than this plugin, so the API server drops or refuses newer fields: ${old.map(({ text }) => text).join('; ')}.${risk} Upgrade the chart; with crds.enabled=false, apply the CRDs, and then your policies again`;
    return [...findings, { state: isUnsafe ? 'problem' : 'warning', says, mend: commands }];
  } catch (error) {
    // Few users may read CRDs, so a refusal is only a warning, which does not change the exit code.
    if (!(error instanceof ApiError) || error.code !== 403) throw error;
    const says =
      'all CRDs are installed, but may be outdated: checking that needs `get` on customresourcedefinitions';
    return findings.length > 0 ? findings : [{ state: 'warning', says }];
  }
};
