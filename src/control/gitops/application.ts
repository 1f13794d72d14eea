// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the Flux or Argo CD application that deploys an object. Whoever may edit the object can write its labels and
 * annotations, so they only say where to look: an application counts if its own status lists the object.
 */
import type { ApplicationRef } from '../../api/incident-source.ts';
import { objectNameSchema } from '../../api/scalars.ts';
import { type Fact, known } from '../../base/domain/actions/fact.ts';
import { at, listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { type Place, type ReadPorts, readIfPermitted } from '../gather/reads.ts';

const SOURCES = { group: 'source.toolkit.fluxcd.io', version: 'v1' } as const;

/** The kinds of Flux and Argo CD that are read. */
export const GITOPS_KINDS = {
  Kustomization: {
    group: 'kustomize.toolkit.fluxcd.io',
    version: 'v1',
    resource: 'kustomizations',
  },
  HelmRelease: { group: 'helm.toolkit.fluxcd.io', version: 'v2', resource: 'helmreleases' },
  Application: { group: 'argoproj.io', version: 'v1alpha1', resource: 'applications' },
  GitRepository: { ...SOURCES, resource: 'gitrepositories' },
  OCIRepository: { ...SOURCES, resource: 'ocirepositories' },
  HelmChart: { ...SOURCES, resource: 'helmcharts' },
} as const;

/** Names an object of one of {@link GITOPS_KINDS}. */
export interface GitOpsName<Kind = keyof typeof GITOPS_KINDS> {
  readonly kind: Kind;
  readonly namespace: string;
  readonly name: string;
}

/** An application that was read. */
export interface Application extends ApplicationRef {
  readonly place: Place;
  readonly raw: unknown;
}

/** Returns where an object is read. */
export const placeOf = ({ kind, namespace, name }: GitOpsName): Place => ({
  ...GITOPS_KINDS[kind],
  namespace,
  name,
});

/** Names an object in a message, such as `Kustomization flux-system/shop`. */
export const nameOf = ({ kind, namespace, name }: GitOpsName<string>): string =>
  `${kind} ${namespace}/${name}`;

/** Returns whether a name that a user wrote can be part of a request's path. */
export const isValidName = ({ namespace, name }: GitOpsName<string>): boolean =>
  [namespace, name].every((each) => objectNameSchema.safeParse(each).success);

/** @param patterns as `NAMESPACE/NAME`, where `*` in the name stands for any characters */
export const isAmong = (
  patterns: readonly string[],
  { namespace, name }: Omit<GitOpsName, 'kind'>,
): boolean =>
  patterns.some((each) =>
    new RegExp(`^${each.replaceAll('.', '[.]').replaceAll('*', '.*')}$`).test(
      `${namespace}/${name}`,
    ),
  );

/** Argo CD's name for the cluster in which it runs. */
export const IN_CLUSTER = 'in-cluster';

type Candidate = GitOpsName<ApplicationRef['kind']>;

export const candidatesOf = (object: unknown, argocdNamespace: string): readonly Candidate[] => {
  const labels = textsAt(object, 'metadata', 'labels');
  const flux = (['HelmRelease', 'Kustomization'] as const).map((kind) => ({
    kind,
    namespace: labels[`${GITOPS_KINDS[kind].group}/namespace`] ?? '',
    name: labels[`${GITOPS_KINDS[kind].group}/name`] ?? '',
  }));
  const argo = [
    textAt(object, 'metadata', 'annotations', 'argocd.argoproj.io/tracking-id').split(':')[0],
    labels['argocd.argoproj.io/instance'],
    labels['app.kubernetes.io/instance'],
  ].map((instance = '') => {
    // An Application outside of Argo CD's own namespace is tracked as NAMESPACE_NAME.
    const [name = '', namespace = argocdNamespace] = instance.split('_').toReversed();
    return { kind: 'Application', namespace, name } as const;
  });
  return [...flux, ...argo].filter(isValidName);
};

/** Returns the applications that an object's labels and annotations point to, by name. */
export const applicationPlaces = (
  object: unknown,
  argocdNamespace: string,
): Readonly<Record<string, Place>> =>
  Object.fromEntries(
    candidatesOf(object, argocdNamespace).map((each) => [nameOf(each), placeOf(each)]),
  );

const identityOf = (object: unknown) => ({
  namespace: textAt(object, 'metadata', 'namespace'),
  name: textAt(object, 'metadata', 'name'),
  group: textAt(object, 'apiVersion').split('/').at(-2) ?? '',
  kind: textAt(object, 'kind'),
});

/** Returns the entry for an object in the resources of an Argo CD Application, if it has one. */
export const resourceEntry = (application: unknown, object: unknown): unknown =>
  listAt(application, 'status', 'resources').find((entry) =>
    Object.entries(identityOf(object)).every(([field, value]) => textAt(entry, field) === value),
  );

/** Before Flux 2.8 a HelmRelease has no inventory. Its history still shows that it installs this release in this namespace. */
const hasReleased = (helmRelease: unknown, object: unknown): boolean => {
  const [newest] = listAt(helmRelease, 'status', 'history');
  return (
    newest !== undefined &&
    textAt(newest, 'namespace') === textAt(object, 'metadata', 'namespace') &&
    textAt(newest, 'name') ===
      textAt(object, 'metadata', 'annotations', 'meta.helm.sh/release-name')
  );
};

/** Returns whether an application has an object among its resources. */
export const lists = ({ kind }: Candidate, raw: unknown, object: unknown): boolean => {
  if (kind === 'Application') return resourceEntry(raw, object) !== undefined;
  if (kind === 'HelmRelease' && at(raw, 'status', 'inventory') === undefined)
    return hasReleased(raw, object);
  const id = Object.values(identityOf(object)).join('_');
  return listAt(raw, 'status', 'inventory', 'entries').some((each) => textAt(each, 'id') === id);
};

/** Another cluster may have an object of the same name. */
const isLocal = ({ kind }: Candidate, raw: unknown): boolean =>
  kind === 'Application'
    ? textAt(raw, 'spec', 'destination', 'name') === IN_CLUSTER ||
      /^https:\/\/kubernetes\.default\.svc(\.cluster\.local)?(:443)?\/?$/.test(
        textAt(raw, 'spec', 'destination', 'server'),
      )
    : at(raw, 'spec', 'kubeConfig') === undefined;

/**
 * Picks the application of an object, or says why there is none. The text is the same whether an application is
 * absent or deploys something else, so a forged label reveals nothing.
 * @param read the objects at {@link applicationPlaces}: `null` if absent, `undefined` if forbidden
 */
export const applicationOf = (
  object: unknown,
  read: Readonly<Record<string, unknown>>,
  argocdNamespace: string,
): Application | string => {
  const candidates = candidatesOf(object, argocdNamespace);
  for (const candidate of candidates) {
    const raw = read[nameOf(candidate)];
    if (lists(candidate, raw, object) && isLocal(candidate, raw))
      return { ...candidate, uid: textAt(raw, 'metadata', 'uid'), place: placeOf(candidate), raw };
  }
  const [first] = candidates;
  if (first === undefined) return 'no label or annotation names a Flux or Argo CD application';
  return read[nameOf(first)] === undefined
    ? `the operator may not read ${nameOf(first)}: add its namespace to the chart value \`gitops.namespaces\``
    : `${nameOf(first)} does not list it among its resources in this cluster, or does not exist`;
};

/** Reads the application of a workload, or the parent of an application. A text says why there is none. */
export const readApplication = async (
  ports: ReadPorts,
  object: unknown,
  argocdNamespace: string,
): Promise<Fact<Application | string>> => {
  const read: Record<string, unknown> = {};
  for (const [name, place] of Object.entries(applicationPlaces(object, argocdNamespace))) {
    const fact = await readIfPermitted(ports, place);
    if (fact.kind === 'unknown') return fact;
    read[name] = fact.value;
    // The next candidate may be in another cluster, which need not answer.
    if (typeof applicationOf(object, read, argocdNamespace) !== 'string') break;
  }
  return known(applicationOf(object, read, argocdNamespace), ports.clock.wallMs(), 'GET');
};
