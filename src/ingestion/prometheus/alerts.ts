// SPDX-License-Identifier: Apache-2.0
/** Reads the alerts that fire, from Alertmanager. Polling survives a restart of the operator, and opens no port. */

import { z } from 'zod';
import type { Unevaluated } from '../../base/domain/evidence/alert.ts';
import {
  type Alert,
  backendLabelOf,
  MAX_RUNBOOK_URL,
  PROXY_ALERTS_NAMESPACE,
} from '../../base/domain/telemetry/polled.ts';
import { beginningOf, hasCredential, redact } from '../../base/domain/text/redact.ts';
import { ApiFailure, halvesOf, type JsonApi, nullIfTooLarge } from './http-api.ts';
import { anyOf } from './promql.ts';
import { TRUSTED_NAMESPACES } from './settings.ts';
import type { Labels, SeriesFilter } from './source.ts';

const NAMESPACES_PER_REQUEST = 50;
/** With more, the alerts of a namespace are unknown. */
const MAX_ALERTS_OF_NAMESPACE = 500;
/** Of all namespaces. Beyond it, those with the most are left out. */
const MAX_ALERTS = 10_000;
const MAX_LABELS = 64;
const MAX_TEXT = 253;
/** The operator's own notifications must not keep their Incident open. */
const OWN_PREFIX = 'Homeostat';

const texts = z.record(z.string(), z.string());
const alertsSchema = z.array(
  z.object({
    labels: texts,
    annotations: texts.nullish(),
    startsAt: z.string().refine((text) => Number.isFinite(Date.parse(text))),
    status: z.object({ state: z.string() }),
  }),
);

const line = (text = ''): string =>
  text
    .slice(0, MAX_TEXT)
    .replace(/[\p{C}\s]+/gu, ' ')
    .trim();

/** A link that is cut or masked leads nowhere, so it is taken whole or not at all. */
const runbookOf = (text = ''): Pick<Alert, 'runbookUrl'> => {
  const url = text.length <= MAX_RUNBOOK_URL ? URL.parse(text) : null;
  if (url === null || !/^https?:$/.test(url.protocol) || url.username || url.password) return {};
  return url.href.length > MAX_RUNBOOK_URL || hasCredential(url.href)
    ? {}
    : { runbookUrl: url.href };
};

/** Grafana gives these names to an alert whose query has no result, and moves its own name to the label `rulename`. */
const GRAFANA_NAMES: ReadonlyMap<string, Unevaluated> = new Map([
  ['DatasourceNoData', 'NoData'],
  ['DatasourceError', 'Error'],
]);
const STATE_REASON = 'grafana_state_reason';

/**
 * An alerting rule can also be set to fire under its own name then, or to keep its last state. Grafana gives a reason,
 * such as `NoData, KeepLast`, only if the state does not follow from the query, so any reason counts.
 */
const whyUnevaluated = ({ labels, annotations }: ReadAlert): Unevaluated | undefined => {
  const reason = annotations?.[STATE_REASON] || labels[STATE_REASON];
  if (reason?.includes('NoData')) return 'NoData';
  if (reason?.includes('Error')) return 'Error';
  // Versions without the reason still label the alert with the query that had no result.
  const namesQuery = labels['datasource_uid'] && labels['ref_id'];
  return reason || namesQuery ? 'Other' : undefined;
};

const unevaluatedOf = (read: ReadAlert): Pick<Alert, 'unevaluated'> => {
  const { alertname = '', rulename } = read.labels;
  const byName = GRAFANA_NAMES.get(alertname);
  if (byName) return { unevaluated: { rule: line(rulename || alertname), why: byName } };
  const why = whyUnevaluated(read);
  return why ? { unevaluated: { rule: line(alertname), why } } : {};
};

const alertOf = (read: ReadAlert): Alert => ({
  name: line(read.labels['alertname']),
  labels: Object.fromEntries(
    Object.entries(read.labels)
      .filter(([name, value]) => name.length <= MAX_TEXT && value.length <= MAX_TEXT)
      .slice(0, MAX_LABELS),
  ),
  summary: line(redact(beginningOf(read.annotations?.['summary'] ?? ''))),
  sinceMs: Date.parse(read.startsAt),
  isSuppressed: read.status.state === 'suppressed',
  ...(read.status.state === 'pending' && { isPending: true }),
  ...unevaluatedOf(read),
  ...runbookOf(read.annotations?.['runbook_url']),
});

type ReadAlert = z.output<typeof alertsSchema>[number];

/** @param values the values that each of some labels may have */
type Request = (
  values: Readonly<Record<string, readonly string[]>>,
) => Promise<readonly ReadAlert[]>;

const matchersOf = (values: Parameters<Request>[0]): readonly string[] =>
  Object.entries(values).map(([label, names]) => `${label}=~${anyOf(names)}`);

const vectorSchema = z.object({
  data: z.object({
    result: z.array(
      z.object({ metric: texts, value: z.tuple([z.number().min(0).max(1e11), z.string()]) }),
    ),
  }),
});

const pendingIn =
  (api: JsonApi): Request =>
  async (values) => {
    const query = `ALERTS{alertstate="pending",${matchersOf(values).join()}}`;
    const parsed = vectorSchema.safeParse(
      await api.json(`/api/v1/query?${new URLSearchParams({ query })}`),
    );
    if (!parsed.success) throw new ApiFailure("the response is not one of Prometheus's API");
    return parsed.data.data.result.map(
      ({ metric: { __name__, alertstate: _, ...labels }, value }) => ({
        labels,
        startsAt: new Date(1_000 * value[0]).toISOString(),
        status: { state: 'pending' },
      }),
    );
  };

const activeIn =
  (api: JsonApi): Request =>
  async (values) => {
    const filters = matchersOf(values).map((each): [string, string] => ['filter', each]);
    // Silenced alerts too: a silence does not end a fault.
    const parsed = alertsSchema.safeParse(
      await api.json(`/api/v2/alerts?${new URLSearchParams(filters)}`),
    );
    if (!parsed.success) throw new ApiFailure("the response is not one of Alertmanager's API");
    return parsed.data;
  };

/** Where an exporter's own labels collide with those of its target, Prometheus keeps them as `exported_pod` and so on. */
const withExportedLabels = (alert: ReadAlert): ReadAlert => {
  const { pod: _, namespace, service, ...others } = alert.labels;
  const { exported_namespace: about = namespace, exported_pod: aboutPod } = others;
  if (about === namespace && aboutPod === undefined) return alert;
  const exported = {
    namespace: about,
    pod: aboutPod,
    service: others['exported_service'] ?? service,
  };
  const said = Object.entries(exported).filter((entry): entry is [string, string] => !!entry[1]);
  return { ...alert, labels: { ...Object.fromEntries(said), ...others } };
};

const isWanted = ({ labels }: ReadAlert, matchLabels: Labels): boolean =>
  !labels['alertname']?.startsWith(OWN_PREFIX) &&
  Object.entries(matchLabels).every(([name, value]) => labels[name] === value);

/** A rule that sums by backend or queue drops the label `namespace`. The status of a policy that waits for such an alert says so. */
const requestOfProxies = async (
  request: Request,
  { matchLabels, trustedNamespaces }: SeriesFilter,
) => {
  const namespace = [...trustedNamespaces, ''];
  const all = (await request({ namespace }).catch(nullIfTooLarge)) ?? [];
  return all.filter(
    (each) =>
      namespace.includes(each.labels['namespace'] ?? '') &&
      (!each.labels['namespace'] || backendLabelOf(each.labels) !== undefined) &&
      isWanted(each, matchLabels),
  );
};

const requestOwn = async (
  request: Request,
  namespaces: readonly string[],
  { matchLabels, trustedNamespaces }: SeriesFilter,
) => {
  const speaksForOther = ({ labels: { namespace = '', exported_namespace: other } }: ReadAlert) =>
    other !== undefined && other !== namespace;
  const isTrusted = ({ labels }: ReadAlert) =>
    trustedNamespaces.includes(labels['namespace'] ?? '');
  const isRelayed = (each: ReadAlert) => speaksForOther(each) && isTrusted(each);
  const own = await request({ namespace: namespaces });
  const relayed = await request({
    namespace: trustedNamespaces,
    exported_namespace: namespaces,
  });
  const all = [...own.filter((each) => !isRelayed(each)), ...relayed.filter(isRelayed)]
    .filter((each) => isWanted(each, matchLabels))
    .map((each) => (speaksForOther(each) && !isTrusted(each) ? each : withExportedLabels(each)));
  return Map.groupBy(all, ({ labels }) => labels['namespace']);
};

/** Asks for half as many namespaces while a request or its response is too large. */
async function* inParts(
  request: Request,
  namespaces: readonly string[],
  filter: SeriesFilter,
): AsyncGenerator<readonly [namespace: string, alerts: readonly ReadAlert[]]> {
  const alerts =
    namespaces.length > NAMESPACES_PER_REQUEST
      ? null
      : await requestOwn(request, namespaces, filter).catch(nullIfTooLarge);
  if (alerts !== null) for (const name of namespaces) yield [name, alerts.get(name) ?? []];
  else for (const half of halvesOf(namespaces)) yield* inParts(request, half, filter);
}

type ByNamespace = ReadonlyMap<string, readonly Alert[]>;

const readAll = async (
  request: Request,
  namespaces: readonly string[],
  filter: SeriesFilter,
): Promise<ByNamespace> => {
  const found = new Map<string, readonly Alert[]>();
  let room = MAX_ALERTS;
  // Without a namespace this still shows whether Alertmanager responds. No namespace has this name.
  const asked = namespaces.length > 0 ? namespaces : ['-'];
  for await (const [name, own] of inParts(request, asked, filter)) {
    if (own.length > MAX_ALERTS_OF_NAMESPACE) continue;
    room -= own.length;
    found.set(name, own.map(alertOf));
    while (room < 0) {
      const [largest, { length }] = [...found].reduce((a, b) =>
        b[1].length > a[1].length ? b : a,
      );
      found.delete(largest);
      room += length;
    }
  }
  const ofProxies = await requestOfProxies(request, filter);
  if (ofProxies.length > 0)
    found.set(PROXY_ALERTS_NAMESPACE, ofProxies.slice(0, MAX_ALERTS).map(alertOf));
  return found;
};

/**
 * Returns the alerts of each namespace, by their label `namespace`. One with too many is missing.
 * @param matchLabels what every alert must have
 * @param trustedNamespaces namespaces whose exporters may speak for any other
 * @throws ApiFailure
 */
export const readAlerts = (
  api: JsonApi,
  namespaces: readonly string[],
  matchLabels: Labels,
  trustedNamespaces: readonly string[] = TRUSTED_NAMESPACES,
): Promise<ByNamespace> => readAll(activeIn(api), namespaces, { matchLabels, trustedNamespaces });

/** Adds the pending alerts, which Alertmanager never gets. A store that cannot provide them must not hide those that fire. */
export const withPendingAlerts = async (
  active: ByNamespace,
  prometheus: JsonApi,
  filter: SeriesFilter,
): Promise<ByNamespace> => {
  const namespaces = [...active.keys()].filter((name) => name !== PROXY_ALERTS_NAMESPACE);
  try {
    const all = new Map(active);
    for (const [name, pending] of await readAll(pendingIn(prometheus), namespaces, filter))
      all.set(name, [...(active.get(name) ?? []), ...pending]);
    return all;
  } catch (error) {
    if (error instanceof ApiFailure) return active;
    throw error;
  }
};

/** Lists the untrusted namespaces whose alerts are about one of the given. A failure costs only this list. */
export const untrustedAlertOrigins = async (
  api: JsonApi,
  namespaces: readonly string[],
  { matchLabels, trustedNamespaces }: SeriesFilter,
): Promise<readonly string[]> => {
  const origins = new Set<string>();
  for (let from = 0; from < namespaces.length; from += NAMESPACES_PER_REQUEST) {
    const about = namespaces.slice(from, from + NAMESPACES_PER_REQUEST);
    for (const alert of await activeIn(api)({ exported_namespace: about }).catch(() => [])) {
      const { namespace = '', exported_namespace: other = '' } = alert.labels;
      const mayReport = ['', other, ...trustedNamespaces].includes(namespace);
      if (!mayReport && about.includes(other) && isWanted(alert, matchLabels))
        origins.add(namespace);
    }
  }
  return [...origins].slice(0, MAX_ALERTS_OF_NAMESPACE);
};
