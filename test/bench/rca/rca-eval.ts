// SPDX-License-Identifier: Apache-2.0
// The data of RCAEval (Pham et al.; phamquiluan/RCAEval, MIT) as OTLP: CPU, memory and a histogram of requests for each
// scrape. The data has only two percentiles, so durations are taken to be log-normal up to the higher one.
import { basename, dirname } from 'node:path';
import { situationOf } from '../../../src/analysis/diagnosis/situation.ts';
import { type Case, cpuMs, type Moment } from './case.ts';
import { foldersWith, inFolder, jsonOf } from './files.ts';
import { largestRise, medianRise } from './one-line-rule.ts';
import { callSpans, gauge, type Item, requestMetric, type Sender, Stage } from './stage.ts';

type Series = readonly (number | null)[];
type Service = Partial<Record<'cpu' | 'memory' | 'requests' | 'errors' | 'p50' | 'p90', Series>>;

interface Incident {
  readonly root: string;
  readonly faultAt: number;
  readonly firstScrapeAt: number;
  readonly stepSeconds: number;
  readonly services: Readonly<Record<string, Service>>;
}

interface System {
  readonly front: string;
  readonly calls: Readonly<Record<string, readonly string[]>>;
  readonly limits: { readonly cpu: Readonly<Record<string, number>> };
}

const MOMENT_MS = 30_000;
const TRIGGERS = ['ErrorRate', 'Latency'];

const senderOf = (service: string): Sender => ({ service, pod: `${service}-0` });

/** The logistic approximation of the normal quantile, in units of that at 90 %. The tail ends at 95 %. */
const spreadAt = (share: number): number => {
  const capped = Math.min(share, 0.95);
  return Math.log(capped / (1 - capped)) / Math.log(9);
};

const itemsOf = (name: string, service: Service, step: number, span: [number, number]): Item[] => {
  const at = (field: keyof Service): number => service[field]?.[step] ?? Number.NaN;
  const [sender, count] = [senderOf(name), Math.round(at('requests'))];
  // Some incidents have no median.
  const p50 = service.p50 === undefined ? at('p90') / 2 : at('p50');
  const requests = Array.from({ length: p50 > 0 && at('p90') > 0 ? count : 0 }, (_, index) => ({
    seconds: p50 * (at('p90') / p50) ** spreadAt((index + 0.5) / count),
    isFailed: (index * (at('errors') || 0)) % count < (at('errors') || 0),
  }));
  const level = (field: keyof Service, metric: string, unit: string): Item[] =>
    at(field) >= 0 ? [gauge(sender, span[1], metric, unit, at(field))] : [];
  return [
    ...level('cpu', 'k8s.pod.cpu.usage', '{cpu}'),
    ...level('memory', 'k8s.pod.memory.working_set', 'By'),
    ...(requests.length > 0 ? [requestMetric(sender, span, requests)] : []),
  ];
};

const sum = (series: Series = []): number => series.reduce<number>((all, n) => all + (n ?? 0), 0);

/** Some service's p90 doubles, or 5 % of its requests fail. */
const isNoticeable = ({ services }: Incident, from: number): boolean =>
  Object.values(services).some(
    ({ p90 = [], errors, requests }) =>
      medianRise(p90.slice(0, from), p90.slice(from)) >= 2 ||
      sum(errors?.slice(from)) / sum(requests?.slice(from)) >= 0.05,
  );

const stageOf = (names: readonly string[], { calls, limits }: System, startMs: number): Stage => {
  const stage = new Stage(startMs);
  for (const name of names) {
    const cpuLimitCores = limits.cpu[name];
    stage.pod(senderOf(name), cpuLimitCores === undefined ? {} : { cpuLimitCores });
  }
  stage.watch(TRIGGERS);
  const edges = Object.entries(calls).flatMap(([caller, callees]) =>
    callees.map((callee) => [senderOf(caller), senderOf(callee)] as const),
  );
  for (const item of callSpans(edges, stage.nowMs)) stage.add(item);
  return stage;
};

const replay = async (file: string, system: System): Promise<Case> => {
  const incident = jsonOf<Incident>(file);
  const services = Object.entries(incident.services);
  const [firstMs, stepMs] = [1_000 * incident.firstScrapeAt, 1_000 * incident.stepSeconds];
  const onsetMs = 1_000 * incident.faultAt;
  const steps = Math.max(...services.map(([, { cpu = [] }]) => cpu.length));
  const beganMs = cpuMs();
  const stage = stageOf(Object.keys(incident.services), system, firstMs - stepMs);
  const moments: Moment[] = [];
  const alarms = { before: new Set<string>(), after: new Set<string>() };
  for (let step = 0; step < steps; step += 1) {
    const atMs = firstMs + step * stepMs;
    const items = services.flatMap(([name, each]) =>
      itemsOf(name, each, step, [atMs - stepMs, atMs]),
    );
    for (const item of items) stage.add(item);
    await stage.until(atMs);
    const isHealthy = atMs <= onsetMs;
    for (const key of stage.firing.keys()) alarms[isHealthy ? 'before' : 'after'].add(key);
    if ((step * stepMs) % MOMENT_MS === 0)
      moments.push({ situation: situationOf(stage.engine.use, stage.nowMs), isHealthy });
  }
  const from = Math.floor((onsetMs - firstMs) / stepMs) + 1;
  return {
    id: `${basename(dirname(file))}/${basename(file, '.json')}`,
    root: incident.root,
    onsetMs,
    moments,
    alert: { service: system.front, atMs: onsetMs, family: 'slow' },
    byRule: largestRise(
      services.flatMap(([service, { cpu = [], memory = [], p90 = [] }]) =>
        [cpu, memory, p90].map((all) => ({
          service,
          before: all.slice(0, from),
          after: all.slice(from),
        })),
      ),
    ),
    triggers: {
      isDue: isNoticeable(incident, from),
      hasFired: [...alarms.after].some((key) => !alarms.before.has(key)),
      early: alarms.before.size,
    },
    ...stage.outcome(),
    cpuMs: cpuMs() - beganMs,
  };
};

const APPLICATIONS: Readonly<Record<string, string>> = {
  OB: 'boutique',
  SS: 'sockshop',
  TT: 'trainticket',
};

/** The folders of each application, such as `RE1-SS` and `RE2-SS`, by its name. */
export const rcaEvalSets = (folder: string): ReadonlyMap<string, readonly string[]> =>
  Map.groupBy(foldersWith(folder, 'system.json'), (path) => {
    const code = basename(path).replace(/.*-/, '');
    return APPLICATIONS[code] ?? code;
  });

/** Replays every incident in some folders. @param isBare without the call graph and the CPU limits */
export async function* rcaEvalCases(
  folders: readonly string[],
  isBare = false,
): AsyncGenerator<Case> {
  for (const folder of folders) {
    const known = jsonOf<System>(folder, 'system.json');
    const system = isBare ? { ...known, calls: {}, limits: { cpu: {} } } : known;
    for (const file of inFolder(folder))
      if (/_\d+\.json$/.test(file)) yield await replay(file, system);
  }
}
