// SPDX-License-Identifier: Apache-2.0
/** What the names of declared metrics mean, and whose their series are. Polled and forwarded points both pass here. */
import { declaredQuantity, PROXY_METRIC } from '../../../../base/domain/telemetry/metrics.ts';
import { withBuiltIn } from '../../../declared/built-in.ts';
import { type Declaration, histogramOf, namesOf } from '../../../declared/declaration.ts';
import { declaredAttributes, firstOf } from '../../../declared/labels.ts';
import {
  compactKey,
  isKubernetesName,
  podKeyOf,
  type Source,
  vouchedBy,
} from '../identity-claim.ts';
import { type MetricName, metricName } from './metric-names.ts';
import { increment, level, type Quantity } from './names/quantity.ts';

const METRIC_BY_PROTOCOL = {
  http: 'http.server.request.duration',
  grpc: 'rpc.server.call.duration',
};

const quantityOf = ({ name, type, requests, labels = [] }: Declaration): Quantity => {
  if (requests !== undefined)
    return metricName(requests.backend ? PROXY_METRIC : METRIC_BY_PROTOCOL[requests.protocol])!
      .quantity;
  return (type === 'gauge' ? level : increment)(declaredQuantity(type, name), 'count', {
    scope: 'pod',
    isSigned: true,
    attributes: labels,
    // A binding uses the names of the declaration, even those that resemble a convention's.
    rename: Object.fromEntries(labels.map((label) => [label, label])),
  });
};

export const declaredNames = (
  declarations: readonly Declaration[],
  trustedNamespaces: readonly string[],
): ReadonlyMap<string, MetricName> =>
  new Map(
    withBuiltIn(declarations).flatMap((declaration) =>
      namesOf(declaration).map((name): [string, MetricName] => {
        const quantity = quantityOf(declaration);
        const isCounter = declaration.type === 'counter' && name === declaration.name;
        return [
          name,
          {
            quantity: isCounter ? { ...quantity, kind: 'increment', dimension: 'count' } : quantity,
            // The request ledger chooses among exporters, so no other name outranks this one.
            rank: Number.POSITIVE_INFINITY,
            unit: name === histogramOf(declaration) ? (declaration.unit ?? 's') : '1',
            // A Collector forwards a counter without a TYPE line as a gauge.
            isCounterGauge: true,
            declared: { declaration, trustedNamespaces },
          },
        ];
      }),
    ),
  );

type Declared = NonNullable<MetricName['declared']>;

/** `undefined`: the labels name no pod that the resource may speak for. The poller has checked its own series. */
const ownerOf = (
  source: Source,
  { declaration, trustedNamespaces }: Declared,
  labels: Readonly<Record<string, string>>,
): Source | undefined => {
  const { pod } = declaration;
  const { namespace: origin, speaksFor, polled, cluster } = source.claim;
  if (polled !== undefined || (pod === undefined && source.isIdentified)) return source;
  const namespace = firstOf((pod && declaration.namespace) ?? ['namespace'], labels);
  const podName = firstOf(pod ?? ['pod'], labels);
  if (![namespace, podName].every(isKubernetesName)) return pod === undefined ? source : undefined;
  const maySpeak =
    origin === undefined
      ? !(source.isIdentified || source.isUnmatched)
      : [namespace, ...trustedNamespaces].includes(origin);
  if (!maySpeak || source.isCutOff || speaksFor?.includes(namespace) === false) return undefined;
  const claim = {
    namespace,
    podName,
    ...vouchedBy(source.claim),
    ...(cluster && { cluster }),
  };
  const key = compactKey(JSON.stringify([claim, source.instance]));
  return { ...source, claim, key, isIdentified: true, podKeys: [podKeyOf(claim)] };
};

/** `undefined`: the series is not read. */
export const readDeclared = (
  resource: Source,
  declared: Declared,
  raw: ReadonlyMap<string, string>,
) => {
  const labels = { namespace: resource.claim.namespace ?? '', ...Object.fromEntries(raw) };
  const attributes = declaredAttributes(declared.declaration, labels);
  const source = attributes && ownerOf(resource, declared, labels);
  return source && attributes && { source, attributes };
};
