// SPDX-License-Identifier: Apache-2.0
/** What is around the workloads: Services with their endpoints, routes, policies, volumes, quotas and autoscalers. */

import { counted } from '../../../../base/domain/text/format.ts';
import type { KubeObject } from '../../../../kubernetes/client/resource.ts';
import { isNoise } from '../../../../kubernetes/objects/changes/metadata.ts';
import { at, listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { backendsOf } from '../../../../kubernetes/objects/route-backends.ts';
import { rulesOf } from '../../../../kubernetes/objects/route-rules.ts';
import type { CaseItemKind } from '../case-file.ts';
import { type CaseFacts, keyOf, ofKind, withholdsShared } from '../facts.ts';
import { podsSelectedBy } from '../members.ts';
import type { Lane } from '../shares.ts';
import { compact, listed, settingText } from '../wording.ts';

const MAX_ENDPOINTS = 6;

const annotationsText = (raw: KubeObject, facts: CaseFacts): string =>
  Object.entries(textsAt(raw, 'metadata', 'annotations'))
    .filter(([key]) => !isNoise(key))
    .map(
      ([key, value]) =>
        `${key}=${settingText(`metadata.annotations.${key}`, value, withholdsShared(facts))}`,
    )
    .join(' ');

const endpointsText = (service: KubeObject, facts: CaseFacts): string => {
  if (!facts.objects.has('EndpointSlice')) return 'endpoints not read';
  const slices = ofKind(facts, 'EndpointSlice').filter(
    ({ metadata }) => metadata.labels?.['kubernetes.io/service-name'] === service.metadata.name,
  );
  const endpoints = slices
    .flatMap((slice) => listAt(slice, 'endpoints'))
    .map((each) => {
      const name = textAt(each, 'targetRef', 'name') || compact(at(each, 'addresses'));
      const [ready, serving] = ['ready', 'serving'].map((field) => at(each, 'conditions', field));
      if (ready === false) return `${name} (not ready)`;
      // With `publishNotReadyAddresses`, `ready` is always true.
      return serving === false ? `${name} (not ready, but gets requests)` : name;
    });
  return endpoints.length === 0
    ? 'NO endpoints'
    : `${counted(endpoints.length, 'endpoint')}: ${endpoints.slice(0, MAX_ENDPOINTS).join(' ')}`;
};

const serviceText = (raw: KubeObject, facts: CaseFacts): string => {
  const ports = listAt(raw, 'spec', 'ports').map(
    (each) => `${listed([at(each, 'name'), at(each, 'port')], '=')}->${at(each, 'targetPort')}`,
  );
  const selected = podsSelectedBy(raw, facts).length;
  return listed([
    listed(['externalName', 'clusterIP'].map((field) => textAt(raw, 'spec', field))),
    `ports ${ports.join(' ')}`,
    endpointsText(raw, facts),
    selected === 0 &&
      `selector {${compact(at(raw, 'spec', 'selector'))}} matches no pod that was read`,
    annotationsText(raw, facts),
  ]);
};

/** Filters and matches of headers are left out, since they may have a token. */
const routeText = (raw: KubeObject, facts: CaseFacts): string => {
  const services = ofKind(facts, 'Service').map(({ metadata }) => metadata.name);
  // A path may be a token too, so it is a value like any other.
  const pathText = (path: string | undefined): string =>
    !path || path === '/' ? '/' : ` path ${settingText('path', path, withholdsShared(facts))}`;
  const rules = rulesOf(raw).map(({ host, path, service, port }) => {
    const isMissing = facts.objects.has('Service') && !services.includes(service);
    return `${host}${pathText(path)} -> Service ${service}:${port}${isMissing ? ' (does not exist)' : ''}`;
  });
  const exact = listAt(raw, 'spec', 'rules')
    .flatMap((rule) => listAt(rule, 'http', 'paths'))
    .filter((each) => at(each, 'pathType') === 'Exact');
  return listed([
    ...rules,
    exact.length > 0 &&
      `only exact matches of ${exact.map((each) => pathText(textAt(each, 'path'))).join('')}`,
    textAt(raw, 'spec', 'ingressClassName').replace(/^./, 'class $&'),
    annotationsText(raw, facts),
  ]);
};

const fields =
  (...paths: readonly string[]) =>
  (raw: KubeObject): string =>
    compact(Object.fromEntries(paths.map((path) => [path, at(raw, ...path.split('.'))])));

const DESCRIBED: readonly {
  readonly kinds: readonly string[];
  readonly section: CaseItemKind;
  readonly text: (raw: KubeObject, facts: CaseFacts) => string;
}[] = [
  { kinds: ['Ingress', 'HTTPRoute', 'IngressRoute'], section: 'Network', text: routeText },
  { kinds: ['Service'], section: 'Network', text: serviceText },
  { kinds: ['NetworkPolicy'], section: 'Network', text: fields('spec') },
  {
    kinds: ['PersistentVolumeClaim'],
    section: 'Storage',
    text: fields('status.phase', 'status.capacity', 'spec.accessModes', 'spec.storageClassName'),
  },
  { kinds: ['ResourceQuota'], section: 'Workload', text: fields('status.hard', 'status.used') },
  {
    kinds: ['HorizontalPodAutoscaler'],
    section: 'Workload',
    text: fields(
      'spec.scaleTargetRef.name',
      'spec.minReplicas',
      'spec.maxReplicas',
      'status.desiredReplicas',
      'status.currentMetrics',
    ),
  },
];

/** Makes the function that weighs an object by the nearest workload that it leads to or belongs to. */
const weightIn = (facts: CaseFacts) => {
  const weights = new Map(
    facts.members.flatMap(({ pods, weight }) => pods.map((pod) => [pod, weight])),
  );
  const ofPods = (pods: readonly KubeObject[]): number =>
    // What leads to no pod may be the fault.
    pods.reduce((most, pod) => Math.max(most, weights.get(pod) ?? 0), pods.length === 0 ? 1 : 0);
  const services = new Map(
    ofKind(facts, 'Service').map((raw) => [raw.metadata.name, ofPods(podsSelectedBy(raw, facts))]),
  );
  return (raw: KubeObject): number =>
    raw.kind === 'Service'
      ? (services.get(raw.metadata.name) ?? 1)
      : Math.max(1, ...backendsOf(raw).backends.map(({ service }) => services.get(service) ?? 2));
};

export const surroundingLanes = (facts: CaseFacts): readonly Lane[] => {
  const weightOf = weightIn(facts);
  return DESCRIBED.map(({ kinds, section, text }) => ({
    kind: section,
    weight: 1,
    lines: ofKind(facts, ...kinds).map((raw) => ({
      object: keyOf(raw),
      text: text(raw, facts),
      rank: -weightOf(raw),
    })),
  }));
};
