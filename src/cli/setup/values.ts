// SPDX-License-Identifier: Apache-2.0
/** Writes the values file: what was found in the cluster, and what the user has chosen. */
import { Document, isMap, isScalar, visit } from 'yaml';
import { TRUSTED_NAMESPACES } from '../../ingestion/prometheus/settings.ts';
import type { Choices } from './choices.ts';

export interface Installation extends Choices {
  readonly image: Readonly<Record<string, string>> | undefined;
  readonly offersFixes: boolean;
  /** `undefined`: all. */
  readonly namespace: string | undefined;
}

/** A value is left out if it is `undefined`. */
type Row = readonly [path: string, value: unknown, comment?: string];

const someOf = (list: readonly string[] | undefined) => (list?.length ? list : undefined);

const ofMonitoring = ({
  prometheus,
  trustsPrometheus,
  alertmanagerUrl,
  trusted,
}: Choices): readonly Row[] => [
  [
    'prometheus.url',
    prometheus?.url,
    `${prometheus?.product}. If it has several clusters, add matchLabels; for a login, existingSecret.`,
  ],
  [
    'prometheus.trusted',
    trustsPrometheus || undefined,
    'In mode Auto, its metrics may start fixes without approval.',
  ],
  [
    'prometheus.trustedNamespaces',
    trusted.length > TRUSTED_NAMESPACES.length ? trusted : undefined,
    'Exporters and proxies here may report on other namespaces.',
  ],
  ['alertmanager.url', alertmanagerUrl, 'For rules with an `alert` trigger.'],
];

const rowsOf = (chosen: Installation): readonly Row[] => {
  const { image, namespace, offersFixes, readsLogs, ownsPods, argoCdNamespace, hasFlux } = chosen;
  const tools = [hasFlux && 'Flux', argoCdNamespace && 'Argo CD'].filter(Boolean).join(' or ');
  return [
    ['image', image],
    ['watchNamespaces', namespace && [namespace]],
    [
      'recommendedPolicy.git',
      tools ? 'Advise' : undefined,
      `Under ${tools}, name the commit to revert. See docs/howto/gitops.md for more.`,
    ],
    [
      'offerFixes',
      offersFixes || undefined,
      'It may change workloads, ConfigMaps and Services, each after your approval.',
    ],
    [
      'readPodLogs',
      readsLogs || undefined,
      'It may read the logs of pods, and quote masked errors.',
    ],
    ...ofMonitoring(chosen),
    [
      'otlp.trustedSenders',
      someOf(chosen.trustedSenders),
      'These Collectors may speak for all namespaces.',
    ],
    [
      'otlp.relays',
      someOf(chosen.relays),
      'These believe their senders, so their telemetry starts no automatic fix.',
    ],
    ['gitops.argocd.namespace', argoCdNamespace],
    ['rbac.podOwners', ownsPods || undefined, 'Lets a replacement start first on OpenShift.'],
    [
      'rbac.nodePods',
      chosen.listsNodePods || undefined,
      "Lets it count a node's memory before a resize.",
    ],
  ];
};

export const valuesText = (chosen: Installation): string => {
  // Helm reads YAML 1.1, in which a namespace named `no` needs quotes.
  const document = new Document({}, { compat: 'yaml-1.1' });
  document.commentBefore =
    " Helm values for Homeostat, from `homeostat setup`. The chart's README lists all others.";
  for (const [path, value, comment] of rowsOf(chosen).filter((row) => row[1] !== undefined)) {
    const keys = path.split('.');
    document.setIn(keys, document.createNode(value));
    const parent = document.getIn(keys.slice(0, -1));
    const pair = isMap(parent) ? parent.items.at(-1) : undefined;
    if (pair && comment)
      pair.key = Object.assign(
        document.createNode(isScalar(pair.key) ? pair.key.value : pair.key),
        {
          commentBefore: ` ${comment}`,
        },
      );
  }
  visit(document, {
    Seq: (_, list) => {
      list.flow = true;
    },
  });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
};
