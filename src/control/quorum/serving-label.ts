// SPDX-License-Identifier: Apache-2.0
/** The label by which `steer` keeps clients off a pod. Its value alone says what to undo, so no record is needed for that. */

import type { Fact } from '../../base/domain/actions/fact.ts';
import type { PodFacts } from '../../base/domain/actions/healing.ts';
import type { ApiRequest } from '../../base/domain/cluster/cluster.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { SERVING, WITHDRAWN } from '../../base/domain/cluster/marks.ts';
import { observedPods } from '../../kubernetes/objects/ownership.ts';
import { at, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readList, readObject } from '../gather/reads.ts';
import { type ClientService, selects } from './decide/steer-guards.ts';

const PODS = { group: '', version: 'v1', resource: 'pods' } as const;
const path = `/metadata/labels/${SERVING.replace('/', '~1')}`;

const relabelling = ({ namespace, name, uid }: PodFacts, from: string, to: string): ApiRequest => ({
  verb: 'patch',
  patchType: 'json',
  ...PODS,
  namespace,
  name,
  body: [
    { op: 'test', path: '/metadata/uid', value: uid },
    { op: 'test', path, value: from },
    { op: 'replace', path, value: to },
  ],
});

/** Takes a pod out of the Services that select by the label. */
export const withdrawing = (pod: PodFacts): ApiRequest => relabelling(pod, 'true', WITHDRAWN);

/** Puts a pod back into those Services. */
export const returning = (pod: PodFacts): ApiRequest => relabelling(pod, WITHDRAWN, 'true');

/** Reads the label live; `null`: that failed. */
export const readLabel = async (
  ports: ReadPorts,
  { namespace, name }: PodFacts,
): Promise<string | null> => {
  const read = await readObject(ports, { ...PODS, namespace, name });
  return read.kind === 'known' ? textAt(read.value, 'metadata', 'labels', SERVING) : null;
};

/** Puts all withdrawn pods back into their Services; returns what failed. */
export const restoreServingLabels = async (ports: ReadPorts): Promise<readonly string[]> => {
  const found = await readList(ports, { ...PODS, labelSelector: `${SERVING}=${WITHDRAWN}` });
  if (found.kind === 'unknown') return [found.missing];
  const left: string[] = [];
  for (const { facts } of observedPods(found.value)) {
    const { kind } = await ports.cluster.send(returning(facts));
    if (kind !== 'ok') left.push(`${facts.namespace}/${facts.name}`);
  }
  return left;
};

const namesLabel = (part: unknown): boolean =>
  JSON.stringify(part ?? null).includes(`"${SERVING}"`);

/** Reads the Services of a namespace. */
export const readServices = (
  ports: ReadPorts,
  namespace: string,
): Promise<Fact<readonly unknown[]>> =>
  readList(ports, { group: '', version: 'v1', resource: 'services', namespace });

const selectingByLabel = (services: readonly unknown[]): readonly ClientService[] =>
  services
    .map((raw) => ({
      name: textAt(raw, 'metadata', 'name'),
      selector: textsAt(raw, 'spec', 'selector'),
    }))
    .filter(({ selector }) => SERVING in selector);

/** Picks those that select by the label. */
export const clientServices = (services: Fact<readonly unknown[]>): readonly ClientService[] =>
  selectingByLabel(services.kind === 'known' ? services.value : []);

/**
 * Tells whether the members may find each other by this Service. Some operators put the primary's Service into
 * `serviceName`: one that has a cluster IP and selects by a label that pods get later gives no member a lasting name.
 */
const namesPeers = (service: unknown, set: unknown): boolean => {
  if (textAt(service, 'metadata', 'name') !== textAt(set, 'spec', 'serviceName')) return false;
  const labels = textsAt(set, 'spec', 'template', 'metadata', 'labels');
  const selectsByRole = Object.keys(textsAt(service, 'spec', 'selector')).some(
    (key) => key !== SERVING && !Object.hasOwn(labels, key),
  );
  return !selectsByRole || ['', 'None'].includes(textAt(service, 'spec', 'clusterIP'));
};

/** The objects of a namespace that may select by the label. */
interface Selecting
  extends Readonly<Record<'services' | 'policies' | 'budgets', readonly unknown[]>> {
  readonly set: unknown;
}

/** Says why changing the label would move no client, or do more than that; `null`: it does just that. Pure. */
export const misuseAmong = (
  { set, services, policies, budgets }: Selecting,
  pod: Pick<PodFacts, 'name' | 'labels'>,
): string | null => {
  const nameOf = (raw: unknown): string => textAt(raw, 'metadata', 'name');
  const using = (kind: string, all: readonly unknown[], ...field: string[]): readonly string[] =>
    all
      .filter((raw) => namesLabel(at(raw, 'spec', ...field)))
      .map((raw) => `${kind} ${nameOf(raw)}`);
  const [other] = [
    ...using('StatefulSet', [set], 'selector'),
    // The member would lose the name that its peers find it by, and never come back.
    ...using(
      "the peers' Service",
      services.filter((raw) => namesPeers(raw, set)),
    ),
    ...using('NetworkPolicy', policies),
    ...using('PodDisruptionBudget', budgets),
  ];
  if (other !== undefined)
    return `${other} selects by \`${SERVING}\`, but only Services for clients may use that label`;
  return selectingByLabel(services).some((service) => selects(service, pod.labels))
    ? null
    : `no Service selects pod ${pod.name} by \`${SERVING}: "true"\`: add that to the selector of the client Service`;
};

/** Reads what {@link misuseAmong} needs. What cannot be read counts as a misuse. */
export const misuseOfLabel = async (
  ports: ReadPorts,
  { namespace, name }: WorkloadRef,
  pod: PodFacts,
  services: Fact<readonly unknown[]>,
): Promise<string | null> => {
  const list = (group: string, resource: string) =>
    readList(ports, { group, version: 'v1', resource, namespace });
  const [set, policies, budgets] = await Promise.all([
    readObject(ports, { group: 'apps', version: 'v1', resource: 'statefulsets', namespace, name }),
    list('networking.k8s.io', 'networkpolicies'),
    list('policy', 'poddisruptionbudgets'),
  ]);
  if (set.kind === 'unknown') return set.missing;
  if (services.kind === 'unknown') return services.missing;
  if (policies.kind === 'unknown') return policies.missing;
  if (budgets.kind === 'unknown') return budgets.missing;
  return misuseAmong(
    { set: set.value, services: services.value, policies: policies.value, budgets: budgets.value },
    pod,
  );
};
