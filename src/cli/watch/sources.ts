// SPDX-License-Identifier: Apache-2.0
/** Chooses the telemetry of `watch`, and says what was chosen and what cannot be seen. */
import type { Sources } from '../../offline/watch/telemetry.ts';
import type { Cluster } from '../cluster.ts';
import { CLOSED_MONITORING, type Discovery, discover, trustedBy } from '../discovery/discover.ts';
import { chooseStore, problemOfStore, proxiedApi } from '../discovery/proxied-api.ts';
import { serviceText } from '../discovery/services.ts';
import { EXIT, Failure } from '../exit.ts';
import { declaredMetricsOf } from '../prometheus/declared.ts';
import { apiOfFlags, matchLabelsOf } from '../prometheus/past.ts';
import type { Asked } from '../subcommand.ts';

const MAX_CANDIDATES = 5;
const TIMEOUT_MS = 15_000;
const UNSEEN =
  'Without Prometheus, errors and latency of Ready pods are not seen. Outages, crashes and leaks are.';
const OPTIONS_NEEDING_URL = ['prometheusAccess', 'prometheusTenant'];

const untrustedNote = (what: string, namespace: string): string =>
  `Not used: ${what}, since any tenant could have created it. If only administrators can deploy there, add --trust ${namespace}.`;

interface Store {
  readonly api: Sources['prometheus'];
  readonly notes: readonly string[];
  readonly close?: () => Promise<void>;
}

const givenStore = async (asked: Asked): Promise<Store> => {
  const { api, url } = await apiOfFlags(asked, TIMEOUT_MS);
  const problem = await problemOfStore(api);
  if (problem === null) return { api, close: () => api.close(), notes: [`Metrics: ${url}.`] };
  await api.close();
  throw new Failure(EXIT.usage, `cannot read from ${url}: ${problem}`);
};

const foundStore = async (cluster: Cluster, { stores }: Discovery, trusted: readonly string[]) => {
  const usable = stores.filter(({ namespace }) => trusted.includes(namespace));
  const chosen = await chooseStore(cluster, usable.slice(0, MAX_CANDIDATES));
  if (chosen?.problem === null) {
    const note = `Metrics: ${serviceText(chosen.service)}, through the API server.`;
    return { api: proxiedApi(cluster, chosen.service), notes: [note] };
  }
  const others = stores.filter((each) => !usable.includes(each)).slice(0, MAX_CANDIDATES);
  const notes = [
    ...(chosen
      ? [
          `Cannot read ${serviceText(chosen.service)} through the API server: ${chosen.problem}. That needs \`get\` on services/proxy. Or forward its port, and add --prometheus URL.`,
        ]
      : []),
    ...others.map((each) => untrustedNote(serviceText(each), each.namespace)),
    stores.length === 0 ? `${UNSEEN} None was found: to name one, add --prometheus URL.` : UNSEEN,
  ];
  return { api: undefined, notes };
};

const proxyNotes = ({ proxies }: Discovery, trusted: readonly string[]): readonly string[] =>
  proxies.slice(0, MAX_CANDIDATES).map(({ program, namespace }) => {
    const what = `the proxy ${program} in namespace ${namespace}`;
    return trusted.includes(namespace)
      ? `Requests: ${what}, if Prometheus scrapes it.`
      : untrustedNote(what, namespace);
  });

/** @param wantsAlerts a policy has an `alert` trigger @throws Failure, ApiError */
export const chooseSources = async (cluster: Cluster, asked: Asked, wantsAlerts: boolean) => {
  const { prometheus } = asked.options;
  if (
    typeof prometheus !== 'string' &&
    OPTIONS_NEEDING_URL.some((each) => asked.options[each] !== undefined)
  )
    throw new Failure(EXIT.usage, '--prometheus-access and --prometheus-tenant need --prometheus');
  const trustedNamespaces = trustedBy(asked);
  const declaredMetrics = await declaredMetricsOf(asked);
  const filter = { trustedNamespaces, declaredMetrics, matchLabels: matchLabelsOf(asked) };
  const found = await discover(cluster, trustedNamespaces);
  const isTrusted = ({ namespace }: { namespace: string }) => trustedNamespaces.includes(namespace);
  const store: Store =
    prometheus === undefined
      ? await foundStore(cluster, found, trustedNamespaces)
      : await (prometheus === false ? { api: undefined, notes: [UNSEEN] } : givenStore(asked));
  const alerts = wantsAlerts && prometheus !== false && found.alertmanagers.find(isTrusted);
  const alertmanager = alerts ? proxiedApi(cluster, alerts) : undefined;
  const alertNote = alerts ? `Alerts: ${serviceText(alerts)}.` : 'No Alertmanager is read.';
  return {
    sources: { prometheus: store.api, alertmanager, filter } satisfies Sources,
    argocdNamespace: found.argoCd.find(isTrusted)?.namespace ?? 'argocd',
    notes: [
      ...store.notes,
      ...(store.api ? proxyNotes(found, trustedNamespaces) : []),
      ...(wantsAlerts ? [alertNote] : []),
      ...(found.hasClosedMonitoring && !store.api ? [CLOSED_MONITORING] : []),
      ...(found.hasMetricsServer ? [] : ['Without metrics-server, no leak is confirmed.']),
    ],
    close: async () => store.close?.(),
  };
};
