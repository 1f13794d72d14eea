// SPDX-License-Identifier: Apache-2.0
/** What a kubelet does with a pod that has one container, and perhaps an init container and a sidecar. */
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import { qosClassOf } from './admission.ts';
import { podMiB } from './node-memory.ts';
import { type Api, type Json, setCondition, timestamp } from './objects.ts';

/** How the program of a template starts and ends. */
export interface Startup {
  /** From the start of the container until it answers requests and probes. */
  readonly startS: number;
  /** Work that is done once for all pods, by the init container if there is one. */
  readonly migration?: { readonly seconds: number; isDone: boolean };
  /** It exits with an error so long after each start. With 0, the kubelet never sees it running. */
  readonly crashAfterS?: number;
  /** It exits at once if it starts before this time, as its schema is not there yet. */
  readonly schemaAtMs?: number;
  /** Its sidecar takes so long to be ready, and until then it exits at once. */
  readonly sidecarS?: number;
  readonly isImageMissing?: boolean;
  /** The controller of its readiness gates is down. */
  readonly isGateShut?: boolean;
}

/** One run of a container. */
export interface Process {
  readonly startedMs: number;
  readonly listensMs: number;
  /** It answers neither requests nor probes from this time on. */
  frozenMs: number;
  /** Since when its probes fail, if that does not follow from `frozenMs`. */
  failsProbesMs?: number;
  /** Its startup probe has not passed, although it listens. */
  isHeldAtStart?: boolean;
}

type Stage = 'new' | 'pulling' | 'noImage' | 'noConfig' | 'init' | 'running' | 'exited' | 'backOff';

const PULL_MS = 2_000;
const INIT_MS = 2_000;
const GIVE_UP_MS = 3_000;
const SHUTDOWN_MS = 2_000;
const BACK_OFF = { firstMs: 10_000, longestMs: 300_000, forgottenMs: 600_000 } as const;

const periodMs = (probe: Json): number => 1_000 * (probe.periodSeconds ?? 10);
const patienceMs = (probe: Json): number => periodMs(probe) * (probe.failureThreshold ?? 3);
const isSidecar = ({ restartPolicy }: Json): boolean => restartPolicy === 'Always';
const initOf = ({ spec }: ModelObject): Json =>
  spec.initContainers?.find((each: Json) => !isSidecar(each));
const waiting = (reason: string, message?: string) => ({ waiting: { reason, message } });

/** A pod, as its node runs it. */
export class RunningPod<Program extends Startup = Startup> {
  /** The newest version in the API server. */
  object: ModelObject;
  /** Services send it requests: it is Ready in the API server, and not being deleted. */
  isEndpoint = false;
  process: Process | null = null;
  restarts = 0;
  /** Those of the first container, as the kubelet has applied them. */
  limits: Json;
  requests: Json;
  /** The requests of all containers, as the kubelet has admitted them. */
  allocatedMiB: number;
  /** When its limits last changed. */
  resizedMs = Infinity;
  /** Says why its node has no space for its new requests. Missing: only a pod with a CPU limit is resized, and always. */
  resizeObstacle: (() => string | undefined) | undefined;
  /** That of the pod's cgroup, which a resize changes only while the container runs (kubernetes#138760). */
  podMemory: string | undefined;
  /** Returns whether a ConfigMap is missing that the container needs for its first start. */
  lacksConfig = (): boolean => false;
  /** Returns whether its node cannot create a sandbox yet. */
  lacksNetwork = (): boolean => false;
  /** How long its node takes to pull its image. */
  pullMs = PULL_MS;
  /** What the tag of its first container was at that time. */
  digest: string | undefined;
  program: Program;
  /** What it would run with its present settings, if it reads any. */
  configured = (): Program | null | undefined => undefined;
  readonly ip: string;
  readonly #api: Api;
  #stage: Stage = 'new';
  #untilMs = 0;
  #scheduledMs = 0;
  #initializedMs = 0;
  #firstStartMs = Infinity;
  #backOffMs = 0;
  #deletedMs: number | null = null;
  #terminated: Json;
  #terminatedBefore: Json;
  #reported = '';
  #pending: string | undefined;

  constructor(api: Api, object: ModelObject, program: Program, ip: string) {
    [this.#api, this.object, this.program, this.ip] = [api, object, program, ip];
    this.limits = object.spec.containers[0].resources?.limits ?? {};
    this.requests = object.spec.containers[0].resources?.requests ?? {};
    this.allocatedMiB = podMiB(object.spec, 'requests');
    this.podMemory = this.limits.memory;
  }

  get name(): string {
    return this.object.metadata.name;
  }

  get nodeName(): string | undefined {
    return this.object.spec.nodeName;
  }

  /** Ends the container; the kubelet starts it again after a back-off. */
  kill(reason: 'OOMKilled' | 'Error', exitCode: number): void {
    if (this.process === null) return;
    const [nowMs, { startedMs }] = [this.#api.clock.wallMs(), this.process];
    if (nowMs - startedMs > BACK_OFF.forgottenMs) this.#backOffMs = 0;
    this.#terminatedBefore = this.#terminated;
    const times = { startedAt: timestamp(startedMs), finishedAt: timestamp(nowMs) };
    this.#terminated = { terminated: { reason, exitCode, ...times } };
    this.process = null;
    this.#enter('exited', 1_000);
  }

  /** Makes the next step write the status, as after a node has come back. */
  forgetReport(): void {
    this.#reported = '';
  }

  /** One pass of the kubelet. It is not called while the node is lost. */
  step(nowMs: number): void {
    if (this.object.metadata.deletionTimestamp !== undefined) {
      this.#deletedMs ??= nowMs;
      if (nowMs - this.#deletedMs >= SHUTDOWN_MS)
        this.#api.server.remove(PODS, this.object.metadata);
      return;
    }
    if (this.limits.cpu || this.resizeObstacle) this.#resize();
    if (nowMs >= this.#untilMs) this.#advance(nowMs);
    const [isStarted, isReady] = this.#probe(nowMs);
    const key = `${this.#stage}${this.restarts}${isStarted}${isReady}${this.#untilMs > 0}${this.#isSidecarReady()}${this.#pending}`;
    if (key === this.#reported) return;
    this.#reported = key;
    this.#api.server.update(PODS, this.object.metadata, (pod) =>
      this.#report(pod, isStarted, isReady),
    );
  }

  #resize(): void {
    const { limits, requests } = this.object.spec.containers[0].resources;
    const isApplied = limits.memory === this.limits.memory && limits.cpu === this.limits.cpu;
    // Only requests are admitted, so a higher limit alone is granted even on a full node.
    this.#pending = isApplied ? undefined : this.resizeObstacle?.();
    if (isApplied || this.#pending) return;
    [this.requests, this.resizedMs] = [requests, this.#api.clock.wallMs()];
    this.allocatedMiB = podMiB(this.object.spec, 'requests');
    [this.limits, this.#backOffMs, this.#reported] = [limits, 0, ''];
    if (this.process !== null) this.podMemory = limits.memory;
    else if (this.#stage === 'backOff') this.#enter('backOff', 1_000);
  }

  #enter(stage: Stage, forMs: number): void {
    this.#stage = stage;
    this.#untilMs = this.#api.clock.wallMs() + forMs;
  }

  #migrationMs(): number {
    const { migration } = this.program;
    return migration?.isDone === false ? 1_000 * migration.seconds : 0;
  }

  #advance(nowMs: number): void {
    const hasInit = initOf(this.object) !== undefined;
    switch (this.#stage) {
      case 'new':
        this.#scheduledMs = nowMs;
        this.#enter('pulling', this.pullMs);
        break;
      case 'noConfig':
      case 'pulling':
        if (this.lacksNetwork()) this.#enter('pulling', PULL_MS);
        else if (this.program.isImageMissing) this.#enter('noImage', 14_000);
        else if (this.lacksConfig()) this.#enter('noConfig', 12_000);
        else if (hasInit) this.#enter('init', INIT_MS + this.#migrationMs());
        else this.#start(nowMs);
        break;
      case 'noImage':
        this.#untilMs = 0;
        break;
      case 'init':
        this.#finishMigration();
        this.#initializedMs = nowMs;
        this.#start(nowMs);
        break;
      case 'running':
        this.kill('Error', 1);
        break;
      case 'exited':
        this.#enter('backOff', this.#backOffMs);
        if (this.#backOffMs === 0) this.#advance(nowMs);
        this.#backOffMs = Math.min(BACK_OFF.longestMs, 2 * this.#backOffMs || BACK_OFF.firstMs);
        break;
      case 'backOff':
        this.restarts += 1;
        this.#start(nowMs);
    }
  }

  #finishMigration(): void {
    if (this.program.migration) this.program.migration.isDone = true;
  }

  #isSidecarReady(): boolean {
    return this.#api.clock.wallMs() >= this.#firstStartMs + 1_000 * (this.program.sidecarS ?? 0);
  }

  #start(nowMs: number): void {
    this.program = this.configured() ?? this.program;
    this.#firstStartMs = Math.min(this.#firstStartMs, nowMs);
    if (nowMs < (this.program.schemaAtMs ?? 0) || !this.#isSidecarReady()) {
      this.process = { startedMs: nowMs, listensMs: Infinity, frozenMs: Infinity };
      this.#enter('running', GIVE_UP_MS);
      return;
    }
    const listensMs = nowMs + 1_000 * this.program.startS + this.#migrationMs();
    this.process = { startedMs: nowMs, listensMs, frozenMs: Infinity };
    this.#enter('running', 1_000 * (this.program.crashAfterS ?? Infinity));
    if (this.program.crashAfterS === 0) this.kill('Error', 1);
  }

  /** Runs the three probes, and returns whether the container has started and whether it is ready. */
  #probe(nowMs: number): readonly [boolean, boolean] {
    if (this.process === null) return [false, false];
    const { startedMs, listensMs, frozenMs, failsProbesMs = frozenMs } = this.process;
    const { startupProbe, readinessProbe, livenessProbe } = this.object.spec.containers[0];
    const passesMs = (probe: Json): number =>
      startedMs + Math.ceil((listensMs - startedMs) / periodMs(probe)) * periodMs(probe);
    if (nowMs >= listensMs) this.#finishMigration();
    const isStarted =
      !startupProbe || (nowMs >= passesMs(startupProbe) && !this.process.isHeldAtStart);
    const silentSinceMs = nowMs < listensMs ? startedMs : failsProbesMs;
    const fatal = isStarted ? livenessProbe : startupProbe;
    if (fatal && nowMs - silentSinceMs > patienceMs(fatal)) {
      this.kill('Error', 137);
      return [false, false];
    }
    const hasNeverPassed = (this.process.failsProbesMs ?? Infinity) <= listensMs;
    const isPassing =
      !readinessProbe ||
      (nowMs >= passesMs(readinessProbe) &&
        !hasNeverPassed &&
        nowMs - failsProbesMs < patienceMs(readinessProbe));
    return [isStarted, isStarted && isPassing];
  }

  #containerState(): Json {
    const { image } = this.object.spec.containers[0];
    const lastState = this.#terminated ?? {};
    if (this.process !== null)
      return { state: { running: { startedAt: timestamp(this.process.startedMs) } }, lastState };
    if (this.#stage === 'exited')
      return { state: this.#terminated, lastState: this.#terminatedBefore ?? {} };
    if (this.#stage === 'backOff') return { state: waiting('CrashLoopBackOff'), lastState };
    if (this.#stage === 'noConfig')
      return {
        state: waiting(
          'CreateContainerConfigError',
          `configmap "${this.object.metadata.labels?.['app']}-config" not found`,
        ),
      };
    if (this.#stage !== 'noImage')
      return {
        state: waiting(this.object.spec.initContainers ? 'PodInitializing' : 'ContainerCreating'),
      };
    return this.#untilMs > 0
      ? { state: waiting('ErrImagePull', `failed to pull image "${image}": not found`) }
      : { state: waiting('ImagePullBackOff', `Back-off pulling image "${image}"`) };
  }

  #initState(): Json {
    const startedAt = timestamp(this.#scheduledMs + this.pullMs);
    if (this.#stage === 'init') return { running: { startedAt } };
    if (this.#initializedMs === 0) return waiting('PodInitializing');
    const finishedAt = timestamp(this.#initializedMs);
    return { terminated: { reason: 'Completed', exitCode: 0, startedAt, finishedAt } };
  }

  #sidecarStatus({ name, image }: Json): Json {
    const started = this.#firstStartMs < Infinity;
    const state = started
      ? { running: { startedAt: timestamp(this.#firstStartMs) } }
      : waiting('PodInitializing');
    return { name, image, restartCount: 0, started, ready: this.#isSidecarReady(), state };
  }

  #reportResize(pod: ModelObject): void {
    const [type, reason] = ['PodResizePending', this.#pending];
    const message = 'the node does not have enough memory';
    if (reason)
      setCondition(pod, { type, status: 'True', reason, message }, this.#api.clock.wallMs());
    else pod.status.conditions = pod.status.conditions.filter((each: Json) => each.type !== type);
    pod.status.qosClass = qosClassOf(pod.spec);
    Object.assign(pod.status.containerStatuses[0], {
      resources: { limits: this.limits, requests: this.requests },
      allocatedResources: this.requests,
    });
  }

  #report(pod: ModelObject, started: boolean, ready: boolean): void {
    const nowMs = this.#api.clock.wallMs();
    const [{ name, image }, ...sidecars] = pod.spec.containers;
    const isInitialized = pod.spec.initContainers === undefined || this.#firstStartMs < Infinity;
    const set = (type: string, isTrue: boolean, reason: string): void =>
      setCondition(
        pod,
        { type, ...(isTrue ? { status: 'True' } : { status: 'False', reason }) },
        nowMs,
      );
    set('Initialized', isInitialized, 'ContainersNotInitialized');
    const reason = ready ? 'ReadinessGatesNotReady' : 'ContainersNotReady';
    set('Ready', ready && !this.program.isGateShut, reason);
    set('ContainersReady', ready, 'ContainersNotReady');
    Object.assign(pod.status, {
      phase: this.process === null && this.#terminated === undefined ? 'Pending' : 'Running',
      podIP: this.ip,
      podIPs: [{ ip: this.ip }],
      startTime: timestamp(this.#scheduledMs),
      containerStatuses: [
        {
          name,
          image,
          ...(this.digest &&
            this.#firstStartMs < Infinity && {
              imageID: `${image.split(':')[0]}@sha256:${this.digest}`,
            }),
          ready,
          started,
          restartCount: this.restarts,
          ...this.#containerState(),
          ...(this.limits.cpu && { resources: { limits: this.limits } }),
        },
        ...sidecars.map((each: Json) => this.#sidecarStatus(each)),
      ],
      initContainerStatuses: pod.spec.initContainers?.map((each: Json) =>
        isSidecar(each)
          ? this.#sidecarStatus(each)
          : {
              name: each.name,
              image: each.image,
              restartCount: 0,
              ready: isInitialized,
              state: this.#initState(),
            },
      ),
    });
    if (this.resizeObstacle) this.#reportResize(pod);
  }
}
