// SPDX-License-Identifier: Apache-2.0
// The data of Nezha (Yu et al., FSE 2023; IntelligentDDS/Nezha, MIT) as OTLP. An incident has three minutes of traces
// and logs. Its history is the data's two healthy stretches, moved before it, and half an hour of its metrics.

import { basename } from 'node:path';
import { situationOf } from '../../../src/analysis/diagnosis/situation.ts';
import type { FaultKind } from '../../../src/base/domain/diagnosis/fault.ts';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { median } from '../ingest/rows.ts';
import { type Case, cpuMs, type Moment } from './case.ts';
import { foldersWith, inFolder, jsonOf, rowsOf } from './files.ts';
import { RuleOnItems } from './one-line-rule.ts';
import { sampled } from './sampling.ts';
import { gauge, type Item, line, type Sender, Stage, span } from './stage.ts';

const KINDS: Readonly<Record<string, readonly FaultKind[]>> = {
  return: ['Code'],
  exception: ['Code'],
  network_delay: ['Network'],
  cpu_contention: ['Cpu'],
  cpu_consumed: ['Cpu'],
};
const MOMENT_MS = 15_000;
const HISTORY_MS = 1_800_000;

const senderOf = (pod = ''): Sender => ({ pod, service: pod.split('-').slice(0, -2).join('-') });
const tableOf = (...folder: string[]) =>
  inFolder(...folder).flatMap((file) => rowsOf(file).slice(1));
const msOf = (nanoseconds?: string): number => Number(nanoseconds) / 1e6;

/** Reads traces and logs. @param toMs moves their middle there */
const stretchOf = (folder: string, toMs?: number) => {
  const rows = tableOf(folder, 'trace');
  const middleMs = median(rows.map((row) => msOf(row.at(-2))));
  const byMs = (toMs ?? middleMs) - middleMs;
  const pods = new Map(rows.map(([, id, , pod]) => [id, pod]));
  const entries = new Set(rows.filter(([, , parent, pod]) => pods.get(parent) !== pod));
  const clients = new Set([...entries].map(([, , parent]) => parent));
  const spans = rows.map((row) => {
    const [traceId = '', spanId = '', parent = '', pod, name = ''] = row;
    const inner = clients.has(spanId) ? SPAN_KIND.client : SPAN_KIND.internal;
    return span(senderOf(pod), {
      traceId,
      spanId,
      name,
      parentSpanId: parent === 'root' ? '' : parent,
      startMs: msOf(row.at(-3)) + byMs,
      endMs: msOf(row.at(-2)) + byMs,
      kind: entries.has(row) ? SPAN_KIND.server : inner,
    });
  });
  const lines = tableOf(folder, 'log').flatMap(
    ([, time, , pod, , traceId = '', spanId = '', ...rest]) => {
      if (!/^[0-9a-f]{48}$/.test(traceId + spanId)) return [];
      const text = rest
        .join(',')
        .replaceAll('""', '"')
        .replace(/^"\{"log":"|(?:\\n)?","stream".*$/g, '')
        .replaceAll('\\"', '"');
      const level = /\b(?:DEBUG|INFO|WARN(?:ING)?|ERROR|FATAL)\b/i.exec(text)?.[0] ?? '';
      return line(senderOf(pod), msOf(time) + byMs, level, text, { traceId, spanId });
    },
  );
  // A few rows are hours away.
  const items = [...spans, ...lines].filter(
    ({ atMs }) => Math.abs(atMs - byMs - middleMs) < 300_000,
  );
  const front = senderOf(rows.find(([, , parent]) => parent === 'root')?.[3]).service;
  return { items: items.sort((a, b) => a.atMs - b.atMs), front };
};

const metricsOf = (day: string): readonly Item[] =>
  inFolder(day, 'metric')
    .filter((file) => file.endsWith('_metric.csv'))
    .flatMap((file) => rowsOf(file).slice(1))
    .flatMap(([, seconds, pod, cpu, percentOfLimit, memory]) => [
      gauge(
        senderOf(pod),
        1_000 * Number(seconds),
        'k8s.pod.cpu.usage',
        '{cpu}',
        Number(cpu) / 1_000,
      ),
      gauge(
        senderOf(pod),
        1_000 * Number(seconds),
        'k8s.pod.cpu_limit_utilization',
        '1',
        Number(percentOfLimit) / 100,
      ),
      gauge(
        senderOf(pod),
        1_000 * Number(seconds),
        'k8s.pod.memory.working_set',
        'By',
        Number(memory) * 2 ** 20,
      ),
    ]);

/** Replays every incident in a folder. @param sampling the share of traces that a Collector passes on */
export async function* nezhaCases(folder: string, sampling?: number): AsyncGenerator<Case> {
  const days = foldersWith(folder, 'normal');
  const metrics = foldersWith(folder, 'metric').flatMap(metricsOf);
  for (const incident of foldersWith(folder, 'label.json')) {
    const label = jsonOf<{ inject_time: string; inject_type: string; service: string }>(
      incident,
      'label.json',
    );
    const { items, front } = stretchOf(incident);
    const fromMs = items[0]!.atMs - HISTORY_MS;
    const endMs = items.findLast(({ signal }) => signal === 'traces')!.atMs + 15_000;
    const all = [
      ...days.flatMap(
        (day, index) => stretchOf(`${day}/normal`, fromMs + (index + 1) * 180_000).items,
      ),
      ...metrics.filter(({ atMs }) => atMs >= fromMs && atMs <= endMs),
      ...items,
    ];
    const beganMs = cpuMs();
    const stage = new Stage(fromMs);
    for (const pod of new Set(all.map((item) => item.pod))) stage.pod(senderOf(pod));
    for (const item of sampling === undefined ? all : sampled(all, sampling)) stage.add(item);
    const moments: Moment[] = [];
    for (let atMs = items[0]!.atMs + MOMENT_MS; atMs < endMs; atMs += MOMENT_MS) {
      await stage.until(atMs);
      // The labelled time is up to 70 s after the first effect, so no moment counts as healthy.
      moments.push({ situation: situationOf(stage.engine.use, stage.nowMs), isHealthy: false });
    }
    await stage.until(endMs);
    const rule = new RuleOnItems();
    for (const item of all) rule.add(item);
    yield {
      id: basename(incident),
      root: label.service,
      moments,
      byRule: rule.answer(Date.parse(`${label.inject_time}Z`)),
      kinds: KINDS[label.inject_type] ?? [],
      alert: { service: front, atMs: Date.parse(`${label.inject_time}Z`), family: 'failing' },
      ...stage.outcome(),
      cpuMs: cpuMs() - beganMs,
    };
  }
}
