// SPDX-License-Identifier: Apache-2.0
/** Chooses the telemetry of `watch`, and says what was chosen and what cannot be seen. */
import type { Sources } from '../../offline/watch/telemetry.ts';
import type { Cluster } from '../cluster.ts';
import { CLOSED_MONITORING, type Discovery, discover, trustedBy } from '../discovery/discover.ts';
import { Interview } from '../discovery/interview.ts';
import { chooseStore, problemOfStore, proxiedApi } from '../discovery/proxied-api.ts';
import { serviceText } from '../discovery/services.ts';
import { EXIT, Failure } from '../exit.ts';
import { declaredMetricsOf } from '../prometheus/declared.ts';
import { apiOfFlags, matchLabelsOf } from '../prometheus/past.ts';
import type { Asked } from '../subcommand.ts';

const TIMEOUT_MS = 15_000;
const UNSEEN =
  'Without Prometheus, errors and latency of Ready pods are not seen. Outages, crashes and leaks are.';
const OPTIONS_NEEDING_URL = ['prometheusAccess', 'prometheusTenant'];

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

const foundStore = async (cluster: Cluster, { stores }: Discovery, interview: Interview) => {
  const chosen = await chooseStore(cluster, await interview.usable(stores));
  if (chosen?.problem === null) {
    const note = `Metrics: ${serviceText(chosen.service)}, through the API server.`;
    return { api: proxiedApi(cluster, chosen.service), notes: [note] };
  }
  const notes = [
    ...(chosen
      ? [
          `Cannot read ${serviceText(chosen.service)} through the API server: ${chosen.problem}. That needs \`get\` on services/proxy. Or forward its port, and add --prometheus URL.`,
        ]
      : []),
    stores.length === 0 ? `${UNSEEN} None was found: to name one, add --prometheus URL.` : UNSEEN,
  ];
  return { api: undefined, notes };
};

const reporterNotes = async ({ proxies, exporters }: Discovery, interview: Interview) => {
  const trusted = await interview.reporters('proxy', proxies);
  await interview.reporters('exporter', exporters);
  return trusted.map((what) => `Requests: ${what}, if Prometheus scrapes it.`);
};

const expectUrlForOptions = ({ options }: Asked): void => {
  if (
    typeof options['prometheus'] !== 'string' &&
    OPTIONS_NEEDING_URL.some((each) => options[each] !== undefined)
  )
    throw new Failure(EXIT.usage, '--prometheus-access and --prometheus-tenant need --prometheus');
};

/** @param wantsAlerts a policy has an `alert` trigger @throws Failure, ApiError */
export const chooseSources = async (cluster: Cluster, asked: Asked, wantsAlerts: boolean) => {
  const { prometheus } = asked.options;
  expectUrlForOptions(asked);
  const interview = new Interview(trustedBy(asked), asked.confirm ?? (async () => false));
  const [declaredMetrics, matchLabels] = [await declaredMetricsOf(asked), matchLabelsOf(asked)];
  const found = await discover(cluster, [...interview.trusted]);
  const store: Store =
    prometheus === undefined
      ? await foundStore(cluster, found, interview)
      : await (prometheus === false ? { api: undefined, notes: [UNSEEN] } : givenStore(asked));
  const reporters = store.api ? await reporterNotes(found, interview) : [];
  const [alerts] =
    wantsAlerts && prometheus !== false ? await interview.usable(found.alertmanagers) : [];
  const filter = { trustedNamespaces: [...interview.trusted], declaredMetrics, matchLabels };
  const isTrusted = ({ namespace }: { namespace: string }) => interview.trusted.has(namespace);
  const alertmanager = alerts ? proxiedApi(cluster, alerts) : undefined;
  const alertNote = alerts ? `Alerts: ${serviceText(alerts)}.` : 'No Alertmanager is read.';
  return {
    sources: { prometheus: store.api, alertmanager, filter } satisfies Sources,
    argocdNamespace: found.argoCd.find(isTrusted)?.namespace ?? 'argocd',
    notes: [
      ...interview.notes,
      ...store.notes,
      ...reporters,
      ...(wantsAlerts ? [alertNote] : []),
      ...(found.hasClosedMonitoring && !store.api ? [CLOSED_MONITORING] : []),
      ...(found.hasMetricsServer ? [] : ['Without metrics-server, no leak is confirmed.']),
    ],
    close: async () => store.close?.(),
  };
};
