// SPDX-License-Identifier: Apache-2.0
/** Finds a Flux or an Argo CD that is too old, by its CRDs, and the repositories that `git: Suspend` cannot read. */
import { conditionOf } from '../../console/views/policy-state.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import type { Check, Finding } from './check.ts';
import { CRDS } from './kinds.ts';
import { allPolicies, policyFindings } from './policies.ts';

const FLUX = { tool: 'Flux', minVersion: '2.7' };
const UNRECOGNIZED = 'releases are not traced to Git, and `git: Suspend` is refused';

/** For each CRD: the API version that Homeostat reads, the newest field that it needs, and what fails without them. */
const REQUIREMENTS = [
  {
    ...FLUX,
    name: 'kustomizations.kustomize.toolkit.fluxcd.io',
    version: 'v1',
    field: ['status', 'history'],
    otherwise: 'the commits of a bad release are not known, so no pull request is opened',
  },
  {
    ...FLUX,
    name: 'helmreleases.helm.toolkit.fluxcd.io',
    version: 'v2',
    field: ['status', 'history'],
    otherwise: UNRECOGNIZED,
  },
  {
    ...FLUX,
    name: 'ocirepositories.source.toolkit.fluxcd.io',
    version: 'v1',
    field: ['status', 'artifact'],
    otherwise: '`git: Suspend` recognizes no fix in OCI sources',
  },
  {
    tool: 'Argo CD',
    minVersion: '2.6',
    name: 'applications.argoproj.io',
    version: 'v1alpha1',
    field: ['spec', 'sources'],
    otherwise: 'Homeostat may misread its Applications',
  },
] as const;

type Requirement = (typeof REQUIREMENTS)[number];

const isMet = (crd: unknown, { version, field }: Requirement): boolean =>
  listAt(crd, 'spec', 'versions').some(
    (each) =>
      at(each, 'name') === version &&
      at(each, 'served') === true &&
      at(each, 'schema', 'openAPIV3Schema', ...field.flatMap((name) => ['properties', name])) !==
        undefined,
  );

/** Shows whether a tool is installed to a user who may not read CRDs: anyone may see that an API group exists. */
const hasGroup = (cluster: Cluster, { name }: Requirement): Promise<boolean> =>
  cluster
    .request({ method: 'GET', path: `/apis/${name.slice(name.indexOf('.') + 1)}`, retries: 0 })
    .then(
      () => true,
      () => false,
    );

const findingOf = async (cluster: Cluster, requirement: Requirement): Promise<Finding | null> => {
  const { tool, minVersion, name, otherwise } = requirement;
  try {
    const crd = await cluster.get(CRDS, { name });
    if (crd === null) return null;
    return isMet(crd, requirement)
      ? { state: 'fine', says: `${tool} is recent enough` }
      : {
          state: 'warning',
          says: `${tool} is older than ${minVersion}, by its CRD ${name}: ${otherwise}. Upgrade it`,
        };
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 403) throw error;
    const says = `cannot check that ${tool} is ${minVersion} or newer: you may not read CRDs`;
    return (await hasGroup(cluster, requirement)) ? { state: 'warning', says } : null;
  }
};

/** Says nothing about a tool that is not installed. */
export const gitops: Check = async ({ cluster }) => {
  const findings = await Promise.all(
    REQUIREMENTS.map((requirement) => findingOf(cluster, requirement)),
  );
  const tools = new Set(REQUIREMENTS.map(({ tool }) => tool));
  // Each tool gets one finding: its first warning, if it has any.
  return [...tools].flatMap((tool) => {
    const aboutTool = findings.filter((_, index) => REQUIREMENTS[index]?.tool === tool);
    return aboutTool.find((each) => each?.state === 'warning') ?? aboutTool.find(Boolean) ?? [];
  });
};

/**
 * Only the operator knows the listed repositories and Applications, so this repeats the conditions that it sets on
 * policies with `git: Suspend`.
 */
export const unlistedRepositories: Check = async (context) => {
  const { policies } = await allPolicies(context);
  return ['FixRecognizable', 'Suspendable'].flatMap((type) =>
    policyFindings(policies, 'warning', (policy) => textAt(conditionOf(policy, type), 'message')),
  );
};
