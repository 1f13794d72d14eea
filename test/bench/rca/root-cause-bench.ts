// SPDX-License-Identifier: Apache-2.0
// The data of RootCauseBench (edgedelta/root-cause-bench, Apache-2.0) as OTLP: spans, logs and flags, and deploys as pods.
// Its metrics have names of their own, which the product would pass over, and are not sent.
import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import { SPAN_KIND } from '../../../src/base/domain/telemetry/telemetry.ts';
import { type Case, cpuMs } from './case.ts';
import { foldersWith, jsonOf, linesOf } from './files.ts';
import { flagChange, type Item, line, type Sender, Stage, span } from './stage.ts';

type Told<Key extends string = never> = Readonly<Record<'service' | 'timestamp' | Key, string>>;
type Span = Told<'trace_id' | 'span_id' | 'name' | 'start' | 'status'> & {
  readonly parent_id: string | null;
  readonly duration_ms: number;
  readonly 'peer.service'?: string;
};

const idOf = (text: string, digits: number): string =>
  createHash('sha256').update(text).digest('hex').slice(0, digits);

const spansOf = (
  rows: readonly Span[],
  senderOf: (service: string, time: string) => Sender,
): Item[] =>
  rows.map((row) => {
    const parent = rows.find(
      (each) => each.trace_id === row.trace_id && each.span_id === row.parent_id,
    );
    const peer = row['peer.service'];
    // The data has no kinds: a span inside a service is a call if it names a peer or a method of HTTP.
    const isCall = peer !== undefined || /^(?:HTTP|GET|POST|PUT|DELETE) /.test(row.name);
    const inner = isCall ? SPAN_KIND.client : SPAN_KIND.internal;
    return span(senderOf(row.service, row.start), {
      traceId: idOf(row.trace_id, 32),
      spanId: idOf(row.span_id, 16),
      parentSpanId: row.parent_id ? idOf(row.parent_id, 16) : '',
      name: row.name,
      kind: parent?.service === row.service ? inner : SPAN_KIND.server,
      startMs: Date.parse(row.start),
      endMs: Date.parse(row.start) + row.duration_ms,
      isFailed: row.status === 'ERROR',
      attributes: peer === undefined ? {} : { 'peer.service': peer },
    });
  });

/** Replays every incident in a folder, up to a minute after its alert. */
export async function* rootCauseBenchCases(folder: string): AsyncGenerator<Case> {
  for (const incident of foldersWith(folder, 'ground_truth.json')) {
    const truth = jsonOf<Told<'first_failing_service' | 'remediation'>>(
      incident,
      'ground_truth.json',
    );
    const alert = jsonOf<Told<'fired_at'>>(incident, 'alert.json');
    const endMs = Date.parse(alert.fired_at) + 60_000;
    const deploys = jsonOf<Told[]>(incident, 'context/deploys.json')
      .map(({ service, timestamp }) => ({ service, atMs: Date.parse(timestamp) }))
      .filter(({ atMs }) => atMs <= endMs)
      .sort((a, b) => a.atMs - b.atMs);
    const senderAt = (service: string, atMs: number): Sender => ({
      service,
      pod: `${service}-${deploys.filter((each) => each.service === service && each.atMs <= atMs).length}`,
    });
    const senderOf = (service: string, time: string) => senderAt(service, Date.parse(time));
    const items = [
      ...spansOf(jsonOf(incident, 'traces.json'), senderOf),
      ...linesOf(incident, 'logs.ndjson')
        .map((text): Told<'severity_text' | 'msg'> => JSON.parse(text))
        .map((row) =>
          line(
            senderOf(row.service, row.timestamp),
            Date.parse(row.timestamp),
            row.severity_text,
            row.msg,
          ),
        ),
      ...jsonOf<Told<'flag'>[]>(incident, 'context/flags.json').map((row) =>
        flagChange(senderOf(row.service, row.timestamp), Date.parse(row.timestamp), row.flag),
      ),
    ];
    const beganMs = cpuMs();
    const stage = new Stage(Math.min(...items.map(({ atMs }) => atMs)));
    for (const { service } of [...items, ...deploys]) stage.pod(senderAt(service, 0));
    for (const item of items) stage.add(item);
    for (const { service, atMs } of deploys) {
      await stage.until(atMs);
      stage.replace(senderAt(service, atMs - 1), senderAt(service, atMs).pod, `${atMs}`, atMs);
    }
    await stage.until(endMs);
    yield {
      id: basename(incident),
      root: truth.first_failing_service,
      isOfRollout: truth.remediation === 'rollback',
      alert: { service: alert.service, atMs: Date.parse(alert.fired_at), family: 'failing' },
      ...stage.outcome(),
      cpuMs: cpuMs() - beganMs,
    };
  }
}
