// SPDX-License-Identifier: Apache-2.0
/** Runs OTLP through the real ingest and the given detectors on a virtual clock, without the rest of the operator. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Detector } from '../../src/analysis/core/detector.ts';
import { type AnalysisEngine, createEngine, engineSink } from '../../src/analysis/engine.ts';
import { type ContainerFacts, containerKey } from '../../src/base/domain/cluster/entity.ts';
import type { OpenFault } from '../../src/base/domain/diagnosis/open-fault.ts';
import type { Evidence } from '../../src/base/domain/evidence/evidence.ts';
import { Ingest } from '../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../src/ingestion/otlp/semantics/normalise.ts';
import type { ExportJob } from '../../src/ingestion/otlp/server/port-messages.ts';
import { MAX_REQUEST_BYTES } from '../../src/offline/backtest/exporter-file.ts';
import { requestsOf, surveyRecording } from '../../src/offline/backtest/recording.ts';

const STEP_MS = 1_000;
/** A recorded pod exists from this long before its first export. */
const STARTUP_MS = 15_000;

/** Evidence, and when it was given. */
export interface Said {
  readonly atMs: number;
  readonly evidence: Evidence;
}

/** A pod, whose Deployment and container are named like it without its last part. */
export interface NamedPod {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
}

/** The `truth.json` of a recording. */
export interface Truth {
  readonly phases: readonly { at: number; what: string; pod?: string }[];
  readonly pods: readonly { name: string; readyAt: number }[];
  readonly probes?: readonly { pod: string; at: number; ok: boolean }[];
}

/** How an {@link Analysis} runs. */
export interface AnalysisOptions {
  /** Parameters of the triggers. */
  readonly params?: object;
  /** How long a replay goes on after the phase `end`. */
  readonly afterEndMs?: number;
  /** Called after each second. */
  readonly onTick?: (analysis: Analysis) => void;
}

/** An engine in which each detector watches every pod. */
export class Analysis {
  engine: AnalysisEngine;
  readonly said: Said[] = [];
  /** By pod name. */
  readonly pods = new Map<string, ContainerFacts>();
  nowMs: number;
  readonly #detectors: readonly Detector[];
  readonly #options: AnalysisOptions;
  readonly #ingest: Ingest;
  #faults: readonly OpenFault[] = [];

  constructor(detectors: readonly Detector[], startMs: number, options: AnalysisOptions = {}) {
    [this.#detectors, this.nowMs, this.#options] = [detectors, startMs, options];
    this.engine = createEngine({ detectors });
    this.#ingest = new Ingest({
      normaliser: new Normaliser({ isContainer: (claim) => this.engine.isContainer(claim) }),
      sink: {
        offer: (batch) => engineSink(this.engine, { wallMs: () => this.nowMs }).offer(batch),
      },
      limitBytes: MAX_REQUEST_BYTES,
    });
  }

  /** Replaces the engine by one that knows only the pods and the open Incidents. */
  restart(faults: readonly OpenFault[]): void {
    this.engine = createEngine({ detectors: this.#detectors });
    this.#faults = faults;
    this.said.length = 0;
    for (const { ref } of this.pods.values()) this.put(ref.pod);
  }

  /** Creates or changes a pod. */
  put(pod: NamedPod, changes: Partial<ContainerFacts> = {}): void {
    const { namespace } = pod;
    const name = pod.name.replace(/-[^-]+$/, '');
    const workload = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      namespace,
      name,
      uid: `${namespace}/${name}`,
    };
    const facts: ContainerFacts = {
      ref: { pod: { namespace, name: pod.name, uid: pod.uid }, workload, container: name },
      templateHash: 'v1',
      memoryLimitBytes: null,
      restartCount: 0,
      lastTermination: null,
      startedAtMs: this.nowMs,
      podCreatedAtMs: this.nowMs,
      podReady: true,
      ...this.pods.get(pod.name),
      ...changes,
    };
    this.pods.set(pod.name, facts);
    this.engine.apply([{ kind: 'upsert', podUid: pod.uid, containers: [facts] }]);
    this.#bind();
  }

  remove(pod: NamedPod): void {
    this.pods.delete(pod.name);
    this.engine.apply([{ kind: 'delete', podUid: pod.uid }]);
    this.#bind();
  }

  /** Lets time pass. @throws if a detector has thrown */
  advanceTo(timeMs: number): void {
    while (this.nowMs < timeMs) {
      this.nowMs += STEP_MS;
      this.engine.expire(this.nowMs);
      for (const evidence of this.engine.tick(this.nowMs))
        this.said.push({ atMs: this.nowMs, evidence });
      this.#options.onTick?.(this);
    }
    const [failure] = this.engine.failures();
    if (failure !== undefined) throw new Error(`${failure.detector}: ${failure.message}`);
  }

  /** Takes a request in now. @throws if it is refused as a whole */
  async send(job: Omit<ExportJob, 'receivedAtMs'>): Promise<void> {
    const answer = await this.#ingest.accept({ speaksFor: '*', ...job, receivedAtMs: this.nowMs });
    if (answer.kind !== 'accepted' && answer.kind !== 'partial')
      throw new Error(JSON.stringify(answer));
  }

  #bind(): void {
    const byNamespace = Map.groupBy(this.pods.values(), ({ ref }) => ref.pod.namespace);
    this.engine.bind(
      [...byNamespace].flatMap(([namespace, pods]) =>
        this.#detectors.map(({ id }) => ({
          trigger: {
            policyUid: namespace,
            policyNamespace: namespace,
            policyName: 'all',
            trigger: id,
          },
          detector: id,
          params: this.#options.params ?? {},
          containers: pods.map(({ ref }) => containerKey(ref.pod.uid, ref.container)),
        })),
      ),
      this.#faults,
    );
    this.#ingest.want(this.engine.wantedAttributes());
  }
}

type Change = readonly [atMs: number, apply: (analysis: Analysis) => void];

const lifeOf = (pod: NamedPod, firstMs: number, truth: Truth | null): Change[] => {
  const readyMs = truth?.pods.find(({ name }) => name === pod.name)?.readyAt;
  const createdMs = Math.min(firstMs, readyMs ?? firstMs) - STARTUP_MS;
  const set = (atMs: number, changes: Partial<ContainerFacts>): Change => [
    atMs,
    (analysis) => analysis.put(pod, changes),
  ];
  const ends = (truth?.phases ?? []).filter((phase) => phase.pod === pod.name);
  const leavesMs = ends.find(({ what }) => what === 'SIGTERM')?.at ?? Number.POSITIVE_INFINITY;
  const probes = (truth?.probes ?? []).filter(
    (probe) => probe.pod === pod.name && probe.at < leavesMs,
  );
  return [
    set(createdMs, { podReady: readyMs === undefined }),
    set(readyMs ?? createdMs, { podReady: true }),
    ...probes.map(({ at, ok }) => set(at, { podReady: ok })),
    set(leavesMs, { podLeaving: true, podReady: false }),
    ...ends
      .filter(({ what }) => /^(?:killed|ended)/.test(what))
      .map(({ at }): Change => [at, (analysis) => analysis.remove(pod)]),
  ];
};

/**
 * Replays a file of OTLP, or a folder with `otlp.jsonl.gz` and `truth.json`. By the truth, pods become Ready, fail
 * their probes and are deleted, and the replay stops at the phase `end`.
 */
export const replayRecording = async (
  path: string,
  detectors: readonly Detector[],
  options: AnalysisOptions = {},
): Promise<readonly Said[]> => {
  const isFolder = statSync(path).isDirectory();
  const truthFile = join(path, 'truth.json');
  const truth =
    isFolder && existsSync(truthFile)
      ? (JSON.parse(readFileSync(truthFile, 'utf8')) as Truth)
      : null;
  const recording = await surveyRecording(
    [isFolder ? join(path, 'otlp.jsonl.gz') : path],
    () => undefined,
  );
  const changes = recording.pods
    .flatMap((pod) => lifeOf(pod, pod.firstMs, truth))
    .sort(([a], [b]) => a - b || 0);
  const analysis = new Analysis(detectors, changes[0]?.[0] ?? recording.fromMs, options);
  const advanceTo = (timeMs: number): void => {
    for (let next = changes[0]; next !== undefined && next[0] <= timeMs; next = changes[0]) {
      changes.shift();
      analysis.advanceTo(next[0]);
      next[1](analysis);
    }
    analysis.advanceTo(timeMs);
  };
  const lastMs = truth?.phases.find(({ what }) => what === 'end')?.at ?? recording.toMs + 10_000;
  const endMs = lastMs + (options.afterEndMs ?? 0);
  for await (const job of requestsOf(recording)) {
    if (job.receivedAtMs > endMs) break;
    advanceTo(job.receivedAtMs);
    await analysis.send(job);
  }
  advanceTo(endMs);
  return analysis.said;
};
