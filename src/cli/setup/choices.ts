// SPDX-License-Identifier: Apache-2.0
/** Turns what was found into what is installed. Nothing is trusted or granted without a flag or a yes. */
import type { Cluster } from '../cluster.ts';
import type { Collector } from '../discovery/collectors.ts';
import { CLOSED_MONITORING, type Discovery } from '../discovery/discover.ts';
import { Interview, MAX_CANDIDATES } from '../discovery/interview.ts';
import { chooseStore } from '../discovery/proxied-api.ts';
import { serviceText, urlOf } from '../discovery/services.ts';
import { chooseSenders, type Senders } from './senders.ts';

/** What the flags have answered. */
export interface Wishes {
  readonly trusted: readonly string[];
  /** As `NAMESPACE/SERVICEACCOUNT`. */
  readonly collectors: readonly string[];
  /** A URL; false: none; `undefined`: the one that is found. */
  readonly prometheus: string | false | undefined;
  readonly trustsPrometheus: boolean | undefined;
  readonly readsLogs: boolean | undefined;
  readonly ownsPods: boolean | undefined;
  /** False also where all namespaces are watched, which includes this permission. */
  readonly listsNodePods: boolean | undefined;
}

export interface Choices extends Partial<Senders> {
  readonly prometheus?: { readonly url: string; readonly product: string } | undefined;
  readonly trustsPrometheus: boolean;
  readonly alertmanagerUrl?: string | undefined;
  readonly trusted: readonly string[];
  readonly argoCdNamespace?: string | undefined;
  readonly hasFlux: boolean;
  readonly readsLogs: boolean;
  readonly ownsPods: boolean;
  readonly listsNodePods: boolean;
  /** What was chosen, and what was left out, with the flag that adds it. */
  readonly notes: readonly string[];
}

/** The chart's default. */
const ARGO_CD_NAMESPACE = 'argocd';

const storeOf = async (cluster: Cluster, { stores }: Discovery, interview: Interview) => {
  const chosen = await chooseStore(cluster, await interview.usable(stores));
  if (chosen === undefined) {
    interview.notes.push(
      'No Prometheus is used, so errors and latency of Ready pods are not seen unless you send traces. To name one, add --prometheus URL.',
    );
    return undefined;
  }
  const { service, problem } = chosen;
  const doubt = `, which did not answer through the API server (${problem}). Run \`doctor\` after the installation`;
  interview.notes.push(`Metrics: ${serviceText(service)}${problem === null ? '' : doubt}.`);
  return { url: urlOf(service), product: service.product };
};

/** A trusted namespace does not imply it: tenants may be able to write series there. */
const trustIn = (url: string | undefined, wish: boolean | undefined, interview: Interview) => {
  if (url !== undefined)
    return interview.grants(
      wish,
      `In mode Auto, may the metrics in ${url} start fixes without approval? Say yes only if no tenant can write series about the workloads of others there.`,
      'Prometheus is not declared trusted, so a rule or a waived fix that rests on its metrics asks for approval in mode Auto too. To change that, add --trust-prometheus.',
    );
  if (wish) interview.notes.push('--trust-prometheus has no effect without a Prometheus.');
  return false;
};

const argoCdOf = async ({ argoCd }: Discovery, interview: Interview) => {
  if (argoCd.some(({ namespace }) => namespace === ARGO_CD_NAMESPACE)) return ARGO_CD_NAMESPACE;
  for (const { namespace } of argoCd.slice(0, MAX_CANDIDATES))
    if (await interview.trusts(namespace, `Argo CD in namespace ${namespace}`)) return namespace;
  return undefined;
};

/** @param confirm asks a question; false where nobody can answer */
export const choose = async (
  cluster: Cluster,
  found: Discovery & { readonly collectors: readonly Collector[] },
  wishes: Wishes,
  confirm: (question: string) => Promise<boolean>,
): Promise<Choices> => {
  const interview = new Interview(wishes.trusted, confirm);
  const { notes } = interview;
  const given = wishes.prometheus ? { url: wishes.prometheus, product: 'Prometheus' } : undefined;
  const prometheus =
    wishes.prometheus === undefined ? await storeOf(cluster, found, interview) : given;
  const trustsPrometheus = await trustIn(prometheus?.url, wishes.trustsPrometheus, interview);
  const [alertmanager] =
    wishes.prometheus === false ? [] : await interview.usable(found.alertmanagers);
  if (alertmanager) notes.push(`Alerts: ${serviceText(alertmanager)}.`);
  for (const what of await interview.reporters('proxy', found.proxies))
    notes.push(`Requests: ${what}.`);
  const isPolled = Boolean(prometheus ?? alertmanager);
  if (isPolled) await interview.reporters('exporter', found.exporters);
  const senders = await chooseSenders(
    cluster,
    found.collectors,
    { named: wishes.collectors, isPolled },
    interview,
  );
  const trusted = [...interview.trusted];
  const argoCdNamespace = await argoCdOf(found, interview);
  const readsLogs = await interview.grants(
    wishes.readsLogs,
    'May the operator read the logs of all watched pods, to find causes? Whoever may read an Incident then sees a few masked errors of its namespace.',
    'Logs are not read, so fewer causes are named. To allow it, add --read-logs.',
  );
  const ownsPods =
    wishes.ownsPods ??
    (found.isOpenShift &&
      (await interview.grants(
        undefined,
        'On OpenShift, starting a replacement first needs `delete` on pods. Grant it? An admission policy denies real deletions.',
        'On OpenShift a restart evicts the pod before its replacement starts. To change that, add --pod-owners.',
      )));
  const listsNodePods = await interview.grants(
    wishes.listsNodePods,
    "May the operator list the pods of all namespaces, which shows their environment variables? It must count a node's memory before it gives room to a container near its limit.",
    'A container near its memory limit gets no room, so a fast leak may end in an OOM kill. To allow it, add --node-pods.',
  );
  if (found.hasClosedMonitoring && wishes.prometheus === undefined) notes.push(CLOSED_MONITORING);
  if (!found.hasMetricsServer)
    notes.push('metrics-server is missing. Install it, or a leak counts only after an OOM kill.');
  if (found.isPartial)
    notes.unshift(
      'You may not list the Services and workloads of all namespaces, so Prometheus, a Collector, a proxy or Argo CD may have been missed.',
    );
  return {
    ...senders,
    prometheus,
    trustsPrometheus,
    alertmanagerUrl: alertmanager && urlOf(alertmanager),
    trusted,
    argoCdNamespace,
    hasFlux: found.hasFlux,
    readsLogs,
    ownsPods,
    listsNodePods,
    notes,
  };
};
