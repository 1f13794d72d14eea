// SPDX-License-Identifier: Apache-2.0
/** Reads the past from Prometheus, in the forms that `backtest` and `simulate` take from files. */

import { createWriteStream } from 'node:fs';
import { mkdtemp, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import type { z } from 'zod';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import {
  REQUEST_SOURCES,
  readClusterLabel,
  readDemand,
} from '../../ingestion/prometheus/history.ts';
import { ApiFailure, HttpApi } from '../../ingestion/prometheus/http-api.ts';
import { type Omissions, pastRequests } from '../../ingestion/prometheus/past-scrapes.ts';
import {
  apiUrl,
  headerValue,
  labelValues,
  namespaceNames,
  TRUSTED_NAMESPACES,
} from '../../ingestion/prometheus/settings.ts';
import type { SeriesFilter } from '../../ingestion/prometheus/source.ts';
import { isProxySource } from '../../ingestion/prometheus/source.ts';
import { sourcesWith } from '../../ingestion/prometheus/sources.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Asked } from '../subcommand.ts';
import { declaredMetricsOf } from './declared.ts';

const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];
const SINCE = { leastMs: 5 * MINUTE_MS, mostMs: 92 * DAY_MS } as const;
/** Nobody else waits for these queries, and they read more than the operator's. */
const TIMEOUT_MS = 120_000;
const MAX_NAMED = 10;
const KINDS = Object.entries({
  Deployment: /^deploy(ments?)?$/i,
  StatefulSet: /^(sts|statefulsets?)$/i,
  DaemonSet: /^(ds|daemonsets?)$/i,
  Rollout: /^ro(llouts?)?$/i,
});

const wrong = (message: string): Failure => new Failure(EXIT.usage, message);

const parsed = <T>(flag: string, schema: z.ZodType<T>, said: unknown): T => {
  const result = schema.safeParse(String(said ?? ''));
  if (result.success) return result.data;
  throw wrong(`--${flag} ${result.error.issues[0]?.message}`);
};

const timeOf = ({ options: { since = '7d', until = 'now' }, now }: Asked) => {
  const toMs = until === 'now' ? now : Date.parse(String(until));
  if (!(toMs <= now)) throw wrong('--until must be a past time such as 2026-03-01T12:00:00Z');
  try {
    const ms = durationMs(
      String(since).replace(
        /([\d.]+)([dw])/g,
        (_, amount, unit) => `${(unit === 'w' ? 168 : 24) * amount}h`,
      ),
    );
    if (ms >= SINCE.leastMs && ms <= SINCE.mostMs) return { fromMs: toMs - ms, toMs };
  } catch {
    // Reported below, like one that is too long.
  }
  throw wrong(`--since must be a duration from 5m to 92d, such as 7d, not ${since}`);
};

export const trustedIn = (options: Asked['options']): readonly string[] =>
  parsed(
    'prometheus-trusted-namespaces',
    namespaceNames,
    options['prometheusTrustedNamespaces'] ?? TRUSTED_NAMESPACES.join(),
  );

export const matchLabelsOf = ({ options }: Asked) =>
  parsed('prometheus-match-labels', labelValues, options['prometheusMatchLabels']);

/** The API that the flags name. It gets no credential but those of `--prometheus-access`. @throws Failure */
export const apiOfFlags = async ({ options }: Asked, timeoutMs: number) => {
  const url = parsed('prometheus', apiUrl, options['prometheus']);
  const tenant = parsed('prometheus-tenant', headerValue, options['prometheusTenant']);
  const [, header = 'X-Scope-OrgID', name = ''] = /^(?:([\w-]+)=)?(.*)$/.exec(tenant) ?? [];
  const access = String(options['prometheusAccess'] ?? '');
  if (access !== '' && !(await stat(access).catch(() => null))?.isDirectory())
    throw wrong(`--prometheus-access must be a directory, and ${access} is none`);
  const headers = name ? { [header]: name } : {};
  return { url, api: new HttpApi({ url, access, headers }, timeoutMs) };
};

/** Runs some work against the API that the flags name. */
const withApi = async <T>(
  asked: Asked,
  work: (api: HttpApi, filter: SeriesFilter) => Promise<T>,
): Promise<T> => {
  const [labels, trustedNamespaces] = [matchLabelsOf(asked), trustedIn(asked.options)];
  const { url, api } = await apiOfFlags(asked, TIMEOUT_MS);
  try {
    return await work(api, { matchLabels: labels, trustedNamespaces });
  } catch (error) {
    if (error instanceof ApiFailure) throw wrong(`cannot read from ${url}: ${error.message}`);
    throw error;
  } finally {
    await api.close();
  }
};

const notesOn = ({ untrusted, bucketless }: Omissions): readonly string[] => {
  const names = [...untrusted].sort().slice(0, MAX_NAMED).join(', ');
  const foreign = `Series that are scraped in ${names} speak for other namespaces and are ignored. If those exporters are yours, list their namespaces in --prometheus-trusted-namespaces`;
  const reduced = [...bucketless].map(
    (id) =>
      `The ${id} series are read without buckets from the time when there were too many, so percentiles are unknown. A single namespace (-n) may fit`,
  );
  return names === '' ? reduced : [foreign, ...reduced];
};

/** Writes one file of OTLP for each source that has anything. */
const record = (asked: Asked, namespaces: readonly string[], folder: string) => {
  const time = timeOf(asked);
  const range = { ...time, stepMs: time.toMs - time.fromMs > DAY_MS ? MINUTE_MS : MINUTE_MS / 4 };
  return withApi(asked, async (api, filter) => {
    const omissions: Omissions = { untrusted: new Set(), bucketless: new Set() };
    const reading = { namespaces, omissions, ...filter };
    const files: string[] = [];
    for (const source of sourcesWith(await declaredMetricsOf(asked))) {
      // Only the objects say which workload is behind a route.
      if (isProxySource(source) && asked.options['objects'] === undefined) continue;
      const file = join(
        folder,
        `${source.declaration ? 'declared-' : ''}${encodeURIComponent(source.id)}.jsonl.gz`,
      );
      asked.progress(`reading ${source.id} from Prometheus`);
      let requests = 0;
      const lines = async function* () {
        for await (const request of pastRequests(api, source, reading, range)) {
          requests += 1;
          asked.progress(`reading ${source.id} from Prometheus: ${requests} steps`);
          yield `${request}\n`;
        }
      };
      await pipeline(lines, createGzip({ level: 1 }), createWriteStream(file));
      if (requests > 0) files.push(file);
    }
    return { otlp: files, notes: notesOn(omissions) };
  });
};

/** Runs some work with the past of some namespaces as `--otlp`. @throws Failure */
export const withPastTelemetry = async <T>(
  asked: Asked,
  namespaces: readonly string[],
  work: (asked: Asked, notes: readonly string[]) => Promise<T>,
): Promise<T> => {
  const folder = await mkdtemp(join(tmpdir(), 'homeostat-backtest-'));
  try {
    const { otlp, notes } = await record(asked, namespaces, folder);
    if (otlp.length > 0)
      return await work({ ...asked, options: { ...asked.options, otlp } }, notes);
    throw wrong(
      [
        `Prometheus has none of the metrics that Homeostat reads for ${namespaces.join(', ')} in that time: check -n and --since`,
        ...notes,
      ].join('. '),
    );
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
};

const workloadOf = ({ options, namespace }: Asked) => {
  const [, said = 'deployment', name] =
    /^(?:(\w+)(?:\.[\w.]+)?\/)?([^/]+)$/.exec(String(options['workload'] ?? '')) ?? [];
  const kind = KINDS.find(([, names]) => names.test(said))?.[0];
  if (kind !== undefined && name !== undefined && namespace !== undefined)
    return { namespace, kind, name };
  throw wrong('--prometheus needs -n and --workload, such as -n shop --workload deployment/web');
};

/** Without the objects of a cluster, nothing says which of several is meant. */
const demandOf: typeof readDemand = async (api, source, subject, range) => {
  const demand = await readDemand(api, source, subject, range);
  const label = demand.length > 0 && (await readClusterLabel(api, source, subject, range));
  if (!label) return demand;
  const { namespace, name } = subject.workload;
  throw wrong(
    `the requests of ${namespace}/${name} have several values of the label ${label}, so they may be of several clusters: choose one with --prometheus-match-labels ${label}=VALUE`,
  );
};

/** Returns the demand of `--workload` as a CSV file, from the first exporter that has it. @throws Failure */
export const pastDemand = (asked: Asked): Promise<Uint8Array> => {
  const [workload, range] = [workloadOf(asked), { ...timeOf(asked), stepMs: MINUTE_MS }];
  return withApi(asked, async (api, filter) => {
    for (const [exporter, sources] of Map.groupBy(REQUEST_SOURCES, (each) => each.exporter)) {
      asked.progress(`reading the requests that ${exporter} has counted`);
      const sum = new Map<number, number>();
      for (const source of sources)
        for (const [ms, rate] of await demandOf(api, source, { workload, ...filter }, range))
          sum.set(ms, (sum.get(ms) ?? 0) + rate);
      const rows = [...sum].map(([ms, rate]) => `${timeText(ms)},${rate.toFixed(4)}`);
      if (rows.length > 0)
        return Buffer.from([`time,${workload.name} by ${exporter}`, ...rows].join('\n'));
    }
    throw wrong(
      `Prometheus has no requests of ${workload.kind} ${workload.namespace}/${workload.name} in that time: check --workload, --since and --prometheus-trusted-namespaces`,
    );
  });
};
