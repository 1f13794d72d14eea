// SPDX-License-Identifier: Apache-2.0
/** Reads the alerts that fire, from Alertmanager. Polling survives a restart of the operator, and opens no port. */
import { z } from 'zod';
import type { Alert } from '../../base/domain/polled.ts';
import { ApiFailure, halvesOf, type JsonApi, nullIfTooLarge } from './http-api.ts';
import { literally, quoted } from './promql.ts';
import type { Labels } from './source.ts';

const NAMESPACES_PER_REQUEST = 50;
/** With more, the alerts of a namespace are unknown. */
const MAX_ALERTS_OF_NAMESPACE = 500;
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

const alertOf = (read: z.output<typeof alertsSchema>[number]): Alert => ({
  name: line(read.labels['alertname']),
  labels: Object.fromEntries(
    Object.entries(read.labels)
      .filter(([name, value]) => name.length <= MAX_TEXT && value.length <= MAX_TEXT)
      .slice(0, MAX_LABELS),
  ),
  summary: line(read.annotations?.['summary']),
  sinceMs: Date.parse(read.startsAt),
  isSuppressed: read.status.state === 'suppressed',
});

const request = async (api: JsonApi, namespaces: readonly string[], matchLabels: Labels) => {
  const filter = `namespace=~${quoted(namespaces.map(literally).join('|'))}`;
  // Silenced alerts too: a silence does not end a fault.
  const parsed = alertsSchema.safeParse(
    await api.json(`/api/v2/alerts?${new URLSearchParams({ filter })}`),
  );
  if (!parsed.success) throw new ApiFailure("the response is not one of Alertmanager's API");
  const own = parsed.data.filter(
    ({ labels }) =>
      !labels['alertname']?.startsWith(OWN_PREFIX) &&
      Object.entries(matchLabels).every(([name, value]) => labels[name] === value),
  );
  return Map.groupBy(own, ({ labels }) => labels['namespace']);
};

/** Asks for half as many namespaces while a request or its response is too large. */
async function* inParts(
  api: JsonApi,
  namespaces: readonly string[],
  matchLabels: Labels,
): AsyncGenerator<readonly [namespace: string, alerts: z.output<typeof alertsSchema>]> {
  const alerts =
    namespaces.length > NAMESPACES_PER_REQUEST
      ? null
      : await request(api, namespaces, matchLabels).catch(nullIfTooLarge);
  if (alerts !== null) for (const name of namespaces) yield [name, alerts.get(name) ?? []];
  else for (const half of halvesOf(namespaces)) yield* inParts(api, half, matchLabels);
}

/**
 * Returns the alerts of each namespace, by their label `namespace`. One with too many is missing.
 * @param matchLabels what every alert must have
 * @throws ApiFailure
 */
export const readAlerts = async (
  api: JsonApi,
  namespaces: readonly string[],
  matchLabels: Labels,
): Promise<ReadonlyMap<string, readonly Alert[]>> => {
  const found = new Map<string, readonly Alert[]>();
  let room = MAX_ALERTS;
  // Without a namespace this still shows whether Alertmanager responds. No namespace has this name.
  const asked = namespaces.length > 0 ? namespaces : ['-'];
  for await (const [name, own] of inParts(api, asked, matchLabels)) {
    if (own.length > Math.min(room, MAX_ALERTS_OF_NAMESPACE)) continue;
    room -= own.length;
    found.set(name, own.map(alertOf));
  }
  return found;
};
