// SPDX-License-Identifier: Apache-2.0
/** Waits for the verdict on one release. It only reads, and needs `get` on the workload and on its ReleaseVerdict. */
import { HEARTBEAT_MS, type Release, verdictName } from '../../api/release-verdict.ts';
import { releaseText } from '../../base/domain/diagnosis/release.ts';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import {
  apiVersionOf,
  type KubeObject,
  type ResourceType,
} from '../../kubernetes/client/resource.ts';
import { parseReleaseVerdict } from '../../kubernetes/objects/parse-kinds.ts';
import { at, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { type Cluster, unreachableText } from '../cluster.ts';
import { EXIT, type ExitCode } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import { currentRevision, exitCodeOf, type Reading, releaseIn } from './outcome.ts';
import { explainSilence, type Silence } from './silence.ts';

const POLL_MS = 2_000;
/** Longer than a change of leader takes, and than the pause between two updates of a pending release. */
const SILENCE_MS = 3 * HEARTBEAT_MS;

/** What to wait for. */
export interface GateRequest {
  readonly type: ResourceType;
  readonly name: string;
  /** Missing: that of the current template. */
  readonly revision?: string | undefined;
  readonly timeoutMs: number;
  readonly allowsNoTraffic: boolean;
  /** How the plugin is called, for messages. */
  readonly program: string;
  readonly progress: (text: string) => void;
}

/** How the wait ended. */
export interface GateResult {
  readonly code: ExitCode;
  readonly verdict: Release['verdict'] | 'Unknown';
  readonly reason:
    | Release['reason']
    | Silence['reason']
    | 'NotFound'
    | 'Forbidden'
    | 'Unreachable'
    | 'NotRolledOut';
  readonly message: string;
  readonly release?: Release;
}

const failure = ({ reason, message }: Pick<GateResult, 'reason' | 'message'>): GateResult => ({
  code: EXIT.unreachable,
  verdict: 'Unknown',
  reason,
  message,
});

const undecided = (reason: GateResult['reason'], message: string): GateResult => ({
  code: EXIT.undecided,
  verdict: 'Unknown',
  reason,
  message,
});

/** The result if the wait ends now, and whether it does. */
type Step = readonly [result: GateResult, isFinal: boolean];

class Gate {
  readonly #cluster: Cluster;
  readonly #clock: Clock;
  readonly #request: GateRequest;
  /** Fixed at first sight, so that the verdict on a later release is never taken for this one's. */
  #revision: string | undefined;
  #uid: string | undefined;
  /** The pod template at first sight, which identifies the release until it has a revision. */
  #template: string | undefined;
  /** The last sign of the operator, and when it was first seen. */
  #heard: { readonly sign: string; readonly atMs: MonoMs } | undefined;
  #silence: Silence | undefined;

  constructor(cluster: Cluster, clock: Clock, request: GateRequest) {
    this.#cluster = cluster;
    this.#clock = clock;
    this.#request = request;
    this.#revision = request.revision;
  }

  async step(): Promise<Step> {
    try {
      return await this.#read();
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.code === 401 || error.code === 403) {
        const message = `${error.message}. The gate needs get on ${this.#request.type.resource} and on releaseverdicts.homeostat.dev`;
        return [failure({ reason: 'Forbidden', message }), true];
      }
      // An API server that restarts during a long wait is no reason to fail a release.
      const message = unreachableText(error, this.#cluster.server);
      return [failure({ reason: 'Unreachable', message }), this.#uid === undefined];
    }
  }

  async #read(): Promise<Step> {
    const { type, name } = this.#request;
    const { namespace } = this.#cluster;
    const workload = await this.#cluster.get(type, { namespace, name });
    this.#uid ??= workload?.metadata.uid;
    if (workload === null || workload.metadata.uid !== this.#uid) {
      const message = `${type.kind} ${name} was ${this.#uid === undefined ? 'not found' : 'deleted'} in namespace ${namespace}`;
      return [failure({ reason: 'NotFound', message }), true];
    }
    const id = { namespace, name: verdictName({ kind: type.kind, name }) };
    const stored = parseReleaseVerdict(await this.#cluster.get(KINDS.verdicts, id));
    const releases = stored?.spec.workload.uid === this.#uid ? stored?.status.releases : undefined;
    const current = currentRevision(type.kind, workload);
    const template = JSON.stringify(at(workload, 'spec', 'template') ?? null);
    this.#template ??= template;
    if (this.#revision === undefined && template !== this.#template)
      return [undecided('Superseded', 'the template was replaced before it had a pod'), true];
    this.#revision ??= current ?? undefined;
    return this.#decide(workload, { workload, current, releases: releases ?? [] });
  }

  async #decide(workload: KubeObject, reading: Reading): Promise<Step> {
    const revision = this.#revision;
    if (revision === undefined) {
      const message =
        'the current template has no pod yet; if that lasts, the workload is paused or scaled to zero, or its pods cannot be created';
      return [undecided('NotRolledOut', message), false];
    }
    const release = releaseIn(reading, revision);
    if (release !== undefined && release.verdict !== 'Pending') return [this.#of(release), true];
    const isSilent = this.#silentMs(release?.updatedAt ?? revision) >= SILENCE_MS;
    if (release !== undefined && (!isSilent || release.reason === 'Starting'))
      return [this.#of(release), false];
    if (release === undefined && revision !== reading.current && reading.releases.length > 0) {
      const message = `there is no verdict on revision ${revision}, and it is not the current one`;
      return [undecided('Superseded', message), isSilent];
    }
    if (this.#silence === undefined || isSilent) this.#silence = await this.#explain(workload);
    return [failure(this.#silence), isSilent || this.#silence.reason !== 'NoResponse'];
  }

  #of(release: Release): GateResult {
    const { verdict, reason } = release;
    const code = exitCodeOf(release, this.#request.allowsNoTraffic);
    const aborted = release.aborted === true && verdict !== 'Bad' ? '; it was aborted' : '';
    return { code, verdict, reason, message: `${releaseText(release)}${aborted}`, release };
  }

  /** By this machine's clock alone, which may differ from the operator's. */
  #silentMs(sign: string): number {
    const nowMs = this.#clock.monoMs();
    if (this.#heard?.sign !== sign) this.#heard = { sign, atMs: nowMs };
    return nowMs - this.#heard.atMs;
  }

  #explain(workload: KubeObject): Promise<Silence> {
    const { type, name, program } = this.#request;
    const { namespace } = this.#cluster;
    const ref = { apiVersion: apiVersionOf(type), kind: type.kind, namespace, name, uid: '' };
    const labels = textsAt(workload, 'metadata', 'labels');
    return explainSilence(this.#cluster, { ref, labels }, program);
  }
}

/** Polls until the release has a verdict, the time is over, or no verdict can come. */
export const waitForVerdict = async (
  cluster: Cluster,
  clock: Clock,
  request: GateRequest,
): Promise<GateResult & { readonly timedOut: boolean }> => {
  const gate = new Gate(cluster, clock, request);
  const deadlineMs = clock.monoMs() + request.timeoutMs;
  let shown = '';
  for (;;) {
    const [result, isFinal] = await gate.step();
    const leftMs = deadlineMs - clock.monoMs();
    if (isFinal || leftMs <= 0) return { ...result, timedOut: !isFinal };
    const text =
      result.reason === 'NoResponse' ? 'waiting for the operator to report' : result.message;
    if (text !== shown) request.progress(text);
    shown = text;
    await clock.sleep(Math.min(POLL_MS, leftMs));
  }
};
