// SPDX-License-Identifier: Apache-2.0
// The data of PetShop (Hardt et al., CLeaR 2024; Amazon, CC BY 4.0) as OTLP: each row of five minutes becomes a histogram
// of requests, each edge one pair of spans. Six healthy hours come first; a set that has none borrows them.
import { existsSync } from 'node:fs';
import { relative } from 'node:path';
import { type Case, cpuMs } from './case.ts';
import { foldersWith, jsonOf, rowsOf } from './files.ts';
import { largestRise } from './one-line-rule.ts';
import { attributesOf, callSpans, type Item, nano, type Sender, Stage } from './stage.ts';

const ROW_MS = 300_000;
const HEALTHY_ROWS = 72;

interface Target {
  readonly target: { readonly node: string; readonly metric: string; readonly timestamp: number };
  readonly root_cause: { readonly node: string };
}

const senderOf = (service: string): Sender => ({
  service,
  pod: service.toLowerCase().replace(/\W|_/g, '-'),
});

/** Each row, as what it sends at some time. */
const exportsOf = (folder: string) => {
  const [nodes = [], metrics = [], statistics = [], , ...rows] = rowsOf(folder, 'metrics.csv');
  const columns = new Map(
    nodes.map((node, at) => [`${node} ${metrics[at]} ${statistics[at]}`, at]),
  );
  const itemOf = (row: readonly string[], node: string, atMs: number): Item[] => {
    const cell = (name: string) =>
      Number.parseFloat(row[columns.get(`${node} ${name}`) ?? -1] ?? '');
    const [requests, seconds] = [Math.round(cell('requests Sum')), cell('latency Average')];
    if (!(requests > 0 && seconds >= 0)) return [];
    const failed = Math.round(requests * (1 - cell('availability Average') / 100)) || 0;
    const dataPoints = [requests - failed, failed].map((count, isFailed) => ({
      startTimeUnixNano: nano(atMs - ROW_MS),
      timeUnixNano: nano(atMs),
      count,
      sum: count * seconds,
      attributes: attributesOf({ 'http.response.status_code': isFailed ? '500' : '200' }),
    }));
    const json = {
      name: 'http.server.request.duration',
      unit: 's',
      histogram: { aggregationTemporality: 1, dataPoints },
    };
    return [{ ...senderOf(node), signal: 'metrics', atMs, json }];
  };
  return rows.map((row) => ({
    timeMs: 1_000 * Number(row[0]),
    p90: new Map(
      nodes.map((node) => [
        node,
        Number.parseFloat(row[columns.get(`${node} latency p90`) ?? -1] ?? ''),
      ]),
    ),
    at: (atMs: number) => [...new Set(nodes.slice(1))].flatMap((node) => itemOf(row, node, atMs)),
  }));
};

const edgesOf = ([callees = [], ...rows]: readonly string[][], atMs: number): Item[] =>
  callSpans(
    rows.flatMap((row) =>
      callees
        .filter((_, at) => at > 0 && Number(row[at]) > 0)
        .map((callee) => [senderOf(row[0]!), senderOf(callee)] as const),
    ),
    atMs,
  );

const play = async (
  stage: Stage,
  graph: readonly string[][],
  rows: ReturnType<typeof exportsOf>,
): Promise<void> => {
  for (const [node = ''] of graph.slice(1)) stage.pod(senderOf(node));
  for (const row of rows) {
    const atMs = stage.nowMs + ROW_MS;
    for (const item of [...edgesOf(graph, atMs), ...row.at(atMs)]) stage.add(item);
    await stage.until(atMs);
  }
};

/** Replays every incident in a folder, up to the second row after its alert. */
export async function* petshopCases(folder: string): AsyncGenerator<Case> {
  for (const set of foldersWith(folder, 'graph.csv')) {
    const graph = rowsOf(set, 'graph.csv');
    const lender = existsSync(`${set}/noissue`) ? set : foldersWith(folder, 'noissue').at(-1);
    const healthy = lender === undefined ? [] : exportsOf(`${lender}/noissue`).slice(-HEALTHY_ROWS);
    for (const incident of [set, `${set}/train`, `${set}/test`].flatMap((each) =>
      foldersWith(each, 'target.json'),
    )) {
      const { target, root_cause: cause } = jsonOf<Target>(incident, 'target.json');
      const alertMs = 1_000 * target.timestamp;
      const rows = exportsOf(incident).filter(({ timeMs }) => timeMs <= alertMs + 2 * ROW_MS);
      const beganMs = cpuMs();
      const stage = new Stage(rows[0]!.timeMs - (healthy.length + 1) * ROW_MS);
      await play(stage, graph, [...healthy, ...rows]);
      yield {
        id: relative(folder, incident),
        root: cause.node,
        byRule: largestRise(
          graph.map(([service = '']) => {
            const p90 = (isAfter: boolean) =>
              rows.flatMap((row) =>
                row.timeMs > alertMs === isAfter ? (row.p90.get(service) ?? []) : [],
              );
            return { service, before: p90(false), after: p90(true) };
          }),
        ),
        alert: {
          service: target.node,
          atMs: alertMs,
          family: target.metric === 'latency' ? 'slow' : 'failing',
        },
        ...stage.outcome(),
        cpuMs: cpuMs() - beganMs,
      };
    }
  }
}
