// SPDX-License-Identifier: Apache-2.0
/** The truth of an episode: a cluster, the programs in it, and what is wrong with them. The operator never reads it. */
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { QUOTAS } from '../cluster/admission.ts';
import { Cluster } from '../cluster/cluster.ts';
import type { Process, RunningPod, Startup } from '../cluster/kubelet.ts';
import { mibOf } from '../cluster/node-memory.ts';
import type { Json } from '../cluster/objects.ts';
import { installRelease } from '../edge/manifests.ts';
import {
  type Episode,
  hasAnalysis,
  hasStrides,
  NAMESPACE,
  namespacesOf,
  rateOf,
  type Service,
  START_MS,
} from '../episode.ts';
import { GitTool } from './git-tool.ts';
import { deployerOf, install, templateOf } from './manifests.ts';
import { BESIDE_HEAP, chanceOf, type Growth, heldBy } from './memory.ts';
import { type Shortage, shortagesOf } from './node-usage.ts';

/** What is wrong with the requests of a program or a service. */
export interface Defect {
  /**
   * `errors`: a share fails; `route`: one route fails; `latency`: slower by a factor; `address`: its first call is
   * refused; `hang`: a share never ends; `login`: its backend refuses its password.
   */
  readonly kind: 'errors' | 'route' | 'latency' | 'address' | 'hang' | 'login';
  readonly size: number;
  /** What the pod and its clients log for a request that it fails. Missing: the usual errors. */
  readonly logs?: Readonly<Record<'own' | 'client', string | undefined>>;
  /** Missing: every pod has it. */
  readonly isIn?: (pod: Pod) => boolean;
}

/** What runs in the pods of a template. */
export interface Program extends Startup {
  /** The index of the event that released it. */
  readonly event?: number;
  /** A rollback from this program ends a fault. */
  readonly isBad?: boolean;
  readonly defect?: Defect;
  /** What a shared ingress gets from it in place of 200. */
  readonly status?: number;
  /** An error that it logs every ten seconds. */
  readonly repeats?: string;
  readonly growth?: Growth;
  /** Until it listens, it grows to this share of its limit. */
  readonly startPeak?: number;
  /** Its first requests are slow, for so long. */
  readonly warmUpS?: number;
}

export type Pod = RunningPod<Program>;

/** A service as it is now. */
export interface Live {
  readonly spec: Service;
  /** The requests a second that one pod can serve. */
  readonly capacity: number;
  /** Defects of all its pods, whatever their template. */
  readonly defects: Set<Defect>;
  /** Growth of every process that starts now. */
  readonly growths: Set<Growth>;
  /** Every process that has started since `sinceMs` exits so long after its start, whatever its template. */
  readonly crashes: Set<{ readonly afterS: number; readonly sinceMs?: number }>;
  /** Each multiplies the requests from outside. */
  readonly loads: Set<{ readonly factor: number }>;
  /** What each pod would use without a limit; missing: little. */
  millicores?: number | undefined;
  /** Counts the changes of its feature flag. */
  flag: number;
  version: number;
}

/** Something that lasts. Of several at once, each is removed by the event that added it. */
export type Condition =
  | { readonly kind: 'backend'; readonly name: string; readonly how: string; readonly size: number }
  | { readonly kind: 'node'; readonly name: string; readonly defect: Defect }
  | { readonly kind: 'away'; readonly name: string }
  | { readonly kind: 'unselected'; readonly name: string }
  | { readonly kind: 'dns'; readonly name: ''; readonly code: string }
  | {
      readonly kind: 'foreign';
      readonly name: string;
      readonly how: string;
      readonly failsAtS: number;
      readonly forS: number;
    };

/** A change of an object that harms until it is undone. */
export interface Edit {
  readonly event: number;
  /** As `resource/name`. */
  readonly object: string;
  readonly isIntended?: boolean;
  readonly isPresent: () => boolean;
  /** Ends the harm, after the operator has undone the change. */
  readonly onRevert?: () => void;
  revertedS?: number;
}

interface Memory {
  readonly phase: number;
  readonly growths: { readonly growth: Growth; readonly sinceMs: number }[];
}

/** The analysis of a Rollout fails when its canary has failed requests for so long. */
const ANALYSIS_MS = 90_000;
/** A full cache is sampled at the episode's intervals for this long, and then once a minute. */
const FULL_S = 600;
/** The kernel keeps page cache up to this share of the limit. */
const RECLAIMED_AT = 0.98;
const DAY_MS = 86_400_000;
/** A pod is this busy on a good day. */
const UTILIZATION = 0.15;

const keyOf = ({ containers: [{ image, env }] }: Json): string => image + JSON.stringify(env);

/** A container that ran out of memory: at its limit, on its node, or in its heap. */
export interface Kill {
  readonly at: 'limit' | 'node' | 'heap';
  readonly startedS: number;
  readonly atS: number;
  readonly pod: string;
  /** The events that made it grow. */
  readonly events: readonly number[];
  readonly isReported: boolean;
  /** Its pod, the other pods of its workload, and the workload, as they were then. */
  readonly object: Json;
  readonly peers: readonly Json[];
  readonly workload: Json;
}

export class World {
  readonly episode: Episode;
  readonly clock = new VirtualClock(START_MS - 2 * DAY_MS);
  readonly cluster: Cluster<Program>;
  readonly services = new Map<string, Live>();
  readonly edits: Edit[] = [];
  readonly conditions = new Set<Condition>();
  readonly kills: Kill[] = [];
  readonly shortages: Shortage[] = [];
  /** The Jobs of CronJobs, as they finish. */
  readonly jobs: { cronJob: string; atS: number; hasFailed: boolean }[] = [];
  /** Deploys the releases of a GitOps episode, from second 0. */
  git: GitTool | undefined;
  /** Under a chart, by action: the services that it left with an image and settings that were never deployed together. */
  readonly mixedAfter = new Map<string, { atS: number; mixed: readonly string[] }>();
  readonly #programs = new Map<string, Program>();
  readonly #memory = new WeakMap<Process, Memory>();
  readonly #agenda = new Map<number, (() => void)[]>();

  constructor(episode: Episode) {
    this.episode = episode;
    this.cluster = new Cluster(this.clock, {
      ...episode,
      programOf: (spec) => this.programOf(spec),
    });
  }

  get nowS(): number {
    return (this.clock.wallMs() - START_MS) / 1_000;
  }

  /** Installs every service two days ago, releases it once more a day ago, and goes to second 0. */
  async begin(): Promise<void> {
    const { cluster, clock, episode } = this;
    cluster.pullS = episode.pullS;
    for (const name of namespacesOf(episode))
      cluster.server.put(
        { group: '', resource: 'namespaces' },
        { metadata: { name, labels: { 'kubernetes.io/metadata.name': name } } },
      );
    for (const spec of episode.services) {
      const capacity = Math.max(2, rateOf(episode, spec.name) / spec.replicas / UTILIZATION);
      const sets = {
        defects: new Set<never>(),
        growths: new Set<never>(),
        crashes: new Set<never>(),
        loads: new Set<never>(),
      };
      this.services.set(spec.name, { spec, capacity, ...sets, flag: 0, version: 0 });
      const template = templateOf(spec, 0);
      this.#programs.set(keyOf(template.spec), { startS: spec.startS });
      if (spec.setup === undefined) install(cluster.server, spec, template, clock.wallMs());
      else if (!spec.setup.isNew) installRelease(cluster, spec);
    }
    cluster.step();
    await clock.advance(DAY_MS);
    for (const spec of episode.services.filter(({ setup }) => !setup?.isNew)) {
      const { name, replicas, controller } = spec;
      this.release(name, {});
      if (controller?.kind !== 'DaemonSet') cluster.edit(name, { replicas }, deployerOf(spec));
    }
    do {
      cluster.step();
      await clock.advance(1_000);
    } while (
      cluster.hasCanary() ||
      [...cluster.pods.values()].some(({ isEndpoint }) => !isEndpoint)
    );
    if (episode.quotaMiB !== undefined) {
      const most = `${episode.quotaMiB}Mi`;
      cluster.server.put(QUOTAS, {
        apiVersion: 'v1',
        kind: 'ResourceQuota',
        metadata: { name: 'team', namespace: NAMESPACE },
        spec: { hard: { 'requests.memory': most, 'limits.memory': most } },
      });
    }
    await clock.advance(START_MS - clock.wallMs());
    this.git = episode.gitops && new GitTool(cluster, episode.gitops, [...this.services.keys()]);
  }

  live(name: string): Live {
    return this.services.get(name)!;
  }

  programOf(podSpec: Json): Program {
    return this.#programs.get(keyOf(podSpec))!;
  }

  /** The program of a workload's current template. */
  deployed(name: string): Program {
    return this.programOf(this.cluster.templateOf(name).spec);
  }

  /** Deploys the next version of a service. It has none of the defects of earlier ones. */
  release(name: string, program: Partial<Program>, edit?: (podSpec: Json) => void): void {
    const live = this.live(name);
    live.version += 1;
    const template = templateOf(live.spec, live.version);
    edit?.(template.spec);
    this.define(template, { startS: live.spec.startS, ...program });
    if (this.git === undefined) this.cluster.edit(name, { template }, deployerOf(live.spec));
    else this.git.commit(name, { template });
  }

  /** Says what runs in the pods of a template that start from now on. */
  define(template: Json, program: Program): void {
    this.#programs.set(keyOf(template.spec), program);
  }

  /** Schedules something for a later second. */
  at(second: number, happen: () => void): void {
    const due = Math.max(Math.ceil(second), this.nowS);
    const list = this.#agenda.get(due) ?? [];
    this.#agenda.set(due, list);
    list.push(happen);
  }

  /** Seconds until the next step. */
  strideS(): number {
    const { episode, cluster, nowS } = this;
    if (
      !hasStrides(episode) ||
      [...cluster.pods.values()].some((pod) => !pod.isEndpoint || this.#isFilling(pod))
    )
      return 1;
    const isActing = cluster.server
      .peek({ group: 'homeostat.dev', resource: 'healingactions' })
      .some(
        ({ status }) =>
          !status?.finishedAt && !['AwaitingApproval', 'Verifying'].includes(status?.phase),
      );
    const dueS = [...this.#agenda.keys()].map((second) => Math.max(1, second - nowS));
    return isActing ? 1 : Math.min(60 - (nowS % 60), ...dueS);
  }

  /** Adds something to a set, and removes it after some time. */
  during<T>(set: Set<T>, item: T, seconds: number): void {
    set.add(item);
    this.at(this.nowS + seconds, () => set.delete(item));
  }

  /** Finds a condition that lasts now. */
  condition<Kind extends Condition['kind']>(kind: Kind, name: string | undefined) {
    for (const each of this.conditions)
      if (each.kind === kind && each.name === name)
        return each as Extract<Condition, { kind: Kind }>;
    return undefined;
  }

  /** Returns whether a pod has a process, on a node that works. */
  isUp(pod: Pod): boolean {
    return pod.process !== null && !this.cluster.nodes.isLost(pod.nodeName);
  }

  /** Lets the memory of a running pod grow from now on. */
  grow(pod: Pod, growth: Growth): void {
    if (pod.process !== null)
      this.#memoryOf(pod, pod.process).growths.push({ growth, sinceMs: this.clock.wallMs() });
  }

  /** What makes the memory of a pod grow. */
  growthsOf(pod: Pod): readonly Growth[] {
    if (pod.process === null) return [];
    return this.#memoryOf(pod, pod.process).growths.map(({ growth }) => growth);
  }

  /** The working set of a pod's container at a recent time, as a share of the limit in its template. */
  memoryShare(pod: Pod, atMs: number): number {
    if (pod.process === null) return 0;
    const resident = this.heldShare(pod, atMs);
    const files = this.#memoryOf(pod, pod.process).growths.find(({ growth }) => growth.isFiles);
    if (files === undefined) return resident;
    const readIn = (fromMs: number, toMs: number): number =>
      (files.growth.perS * Math.max(0, toMs - fromMs)) / 1_000;
    const resizedMs = Math.max(files.sinceMs, pod.resizedMs);
    const before = Math.min(
      RECLAIMED_AT,
      resident + readIn(files.sinceMs, Math.min(atMs, resizedMs)),
    );
    const after = Math.min(RECLAIMED_AT * this.memoryFactor(pod), before + readIn(resizedMs, atMs));
    return Math.max(resident, after);
  }

  /** The same without page cache: what the kernel cannot reclaim. */
  heldShare(pod: Pod, atMs: number): number {
    if (pod.process === null) return 0;
    const { phase, growths } = this.#memoryOf(pod, pod.process);
    const ageS = Math.max(0, atMs - pod.process.startedMs) / 1_000;
    const { startPeak, startS } = pod.program;
    const usual =
      startPeak !== undefined && ageS < startS
        ? startPeak * (0.05 + (0.95 * ageS) / startS)
        : this.serviceOf(pod).spec.usualMemory * Math.min(1, 0.5 + ageS / 40);
    let [healthy, leaked, most] = [0, 0, Infinity];
    for (const { growth, sinceMs } of growths) {
      const grown = growth.isFiles ? 0 : heldBy(growth, sinceMs, atMs, phase);
      most = growth.heap?.share ?? most;
      if (growth.followsLimit) most = this.#softLimitOf(pod, growth, atMs);
      // A cache lives in the heap, so healthy growths do not add up.
      if (growth.upTo === Infinity) leaked += grown;
      else healthy = Math.max(healthy, grown);
    }
    const ripple = Math.sin(ageS / 3.1 + 9 * phase) + Math.sin(ageS / 11.7 + 5 * phase);
    return Math.min(most, usual + healthy + leaked) + 0.002 * ripple;
  }

  /** For how many seconds the process of a pod has done little but collect garbage. */
  thrashedS(pod: Pod, atMs: number): number {
    const heap = this.#heapOf(pod);
    return heap?.sign === 'thrashes' ? Math.max(0, atMs - heap.fullMs) / 1_000 : 0;
  }

  /** Returns whether a leak has filled the heap of a pod. */
  hasFullHeap(pod: Pod): boolean {
    return this.clock.wallMs() > (this.#heapOf(pod)?.fullMs ?? Infinity);
  }

  /** What survived the last collection in a service with a `heap`, as a share of the limit in its template. */
  liveShare(pod: Pod): number {
    const { usualMemory, heap: size } = this.serviceOf(pod).spec;
    const { phase } = this.#memoryOf(pod, pod.process!);
    const everyMs = 17_000 + 26_000 * phase;
    const count = Math.floor(this.clock.wallMs() / everyMs);
    const atMs = Math.round(count * everyMs);
    const usual = (usualMemory - BESIDE_HEAP) / 2;
    // Until a mixed collection, the old generation keeps some garbage.
    const garbage = 0.01 * (count % 5) * size!.share;
    const heap = this.#heapOf(pod);
    if (heap === undefined) {
      const kept = 0.1 + 0.75 * chanceOf(`live ${this.episode.seed}`);
      return usual + garbage + kept * Math.max(0, this.heldShare(pod, atMs) - usualMemory);
    }
    const failsMs = heap.fullMs + (heap.sign === 'exits' ? 1_000 * heap.lastsS : 0);
    const filled = Math.max(0, atMs - heap.sinceMs) / (failsMs - heap.sinceMs);
    return Math.min(0.98 * size!.share, usual + garbage + filled * (0.92 * size!.share - usual));
  }

  /** The leaking processes that only live because their limit was raised. */
  postponed(): readonly Pod[] {
    return [...this.cluster.pods.values()].filter(
      (pod) =>
        this.isUp(pod) &&
        this.growthsOf(pod).some(({ upTo }) => upTo === Infinity) &&
        this.heldShare(pod, this.clock.wallMs()) >= 1,
    );
  }

  /** By how much the memory limit of a pod has been raised. */
  memoryFactor(pod: Pod): number {
    const mib = Math.min(...[pod.limits.memory, pod.podMemory].map((each) => mibOf(each)));
    return Math.max(1, mib / this.serviceOf(pod).spec.limitMiB || 1);
  }

  serviceOf(pod: Pod): Live {
    return this.live(pod.object.metadata.labels?.['app'] ?? '');
  }

  /** Does what is due in this second. */
  step(runProbes?: (world: World) => void): void {
    for (const happen of this.#agenda.get(this.nowS) ?? []) happen();
    this.#agenda.delete(this.nowS);
    this.git?.step();
    for (const pod of this.cluster.pods.values()) {
      for (const { afterS, sinceMs = 0 } of this.serviceOf(pod).crashes)
        if (
          this.isUp(pod) &&
          pod.process!.startedMs >= sinceMs &&
          this.clock.wallMs() - pod.process!.startedMs >= 1_000 * afterS
        )
          pod.kill('Error', 1);
      if (this.isUp(pod)) this.#checkMemory(pod, this.clock.wallMs());
    }
    for (const { victim, ...shortage } of this.episode.nodeMemory ? shortagesOf(this) : []) {
      this.shortages.push(shortage);
      this.cluster.nodes.runShort(shortage.node);
      this.#kill(victim, 'node');
    }
    for (const { name } of this.episode.services.filter(hasAnalysis)) this.#analyse(name);
    runProbes?.(this);
    this.cluster.step();
  }

  #heapOf(pod: Pod) {
    const growths = pod.process ? this.#memoryOf(pod, pod.process).growths : [];
    const leak = growths.find(({ growth }) => growth.heap);
    if (leak?.growth.heap === undefined) return undefined;
    const { heap, perS } = leak.growth;
    const fillsS = (heap.share - this.serviceOf(pod).spec.usualMemory) / perS;
    return { ...heap, sinceMs: leak.sinceMs, fullMs: leak.sinceMs + 1_000 * fillsS };
  }

  /** After a resize, such a heap grows on at its rate. */
  #softLimitOf(pod: Pod, { followsLimit = 1, perS }: Growth, atMs: number): number {
    const sinceResize = (perS * Math.max(0, atMs - pod.resizedMs)) / 1_000;
    return Math.min(followsLimit * this.memoryFactor(pod), followsLimit + sinceResize);
  }

  #checkMemory(pod: Pod, nowMs: number): void {
    const heap = this.#heapOf(pod);
    if (this.memoryShare(pod, nowMs) >= this.memoryFactor(pod)) this.#kill(pod, 'limit');
    else if (heap && nowMs >= heap.fullMs + 1_000 * heap.lastsS) this.#kill(pod, 'heap');
  }

  #kill(pod: Pod, at: Kill['at']): void {
    const { name } = this.serviceOf(pod).spec;
    const peers = this.cluster.podsOf(name).filter((each) => each !== pod);
    this.kills.push({
      at,
      startedS: (pod.process!.startedMs - START_MS) / 1_000,
      atS: this.nowS,
      pod: pod.name,
      events: this.growthsOf(pod).map(({ event }) => event),
      // This kubelet writes no status for a pod that is being deleted.
      isReported: pod.object.metadata.deletionTimestamp === undefined,
      object: pod.object,
      peers: peers.map(({ object }) => object),
      workload: this.cluster.workload(name),
    });
    if (at === 'heap') pod.kill('Error', 3);
    else pod.kill('OOMKilled', 137);
  }

  #isFilling({ process }: Pod): boolean {
    const [cache] = this.episode.events;
    if (this.episode.memory !== 'cache' || cache === undefined) return false;
    const sinceS = Math.max(cache.atS, ((process?.listensMs ?? Infinity) - START_MS) / 1_000);
    return this.nowS < sinceS + cache.forS + FULL_S;
  }

  #analyse(name: string): void {
    const canary = this.deployed(name);
    if (canary.defect === undefined || canary.defect.kind === 'latency') return;
    const hasServed = ({ program, process }: Pod): boolean =>
      program === canary && this.clock.wallMs() >= (process?.listensMs ?? Infinity) + ANALYSIS_MS;
    if (this.cluster.podsOf(name).some(hasServed)) this.cluster.abort(name);
  }

  #memoryOf(pod: Pod, process: Process): Memory {
    let memory = this.#memory.get(process);
    if (memory === undefined) {
      const all = [pod.program.growth ?? [], ...this.serviceOf(pod).growths].flat();
      const growths = all.map((growth) => ({ growth, sinceMs: process.listensMs }));
      memory = { phase: chanceOf(`${pod.name}${pod.restarts}`), growths };
      this.#memory.set(process, memory);
    }
    return memory;
  }
}
