// SPDX-License-Identifier: Apache-2.0
/** The real poller, decoder and engine on a virtual clock, against a Prometheus that holds the past. */

import { type AnalysisEngine, createEngine, engineSink } from '../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../src/analysis/registry.ts';
import type { ContainerFacts } from '../../../src/base/domain/cluster/entity.ts';
import type { Evidence } from '../../../src/base/domain/evidence/evidence.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import type { JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { exportJobOf } from '../../../src/ingestion/prometheus/otlp-form.ts';
import { PrometheusPoller } from '../../../src/ingestion/prometheus/poller.ts';

const POLL_MS = 30_000;

/** The uid of a workload is `namespace/name`, and its pods are `name-0` and so on. */
export class PolledWorld {
  readonly engine: AnalysisEngine;
  readonly poller: PrometheusPoller;
  readonly evidence: Evidence[] = [];
  readonly #pods = new Map<string, string[]>();
  nowMs: number;

  constructor(api: JsonApi, startMs: number, matchLabels = {}) {
    const trustedNamespaces = ['monitoring', 'ingress-nginx'];
    this.engine = createEngine({ detectors: DETECTORS, trustedNamespaces });
    this.nowMs = startMs;
    const ingest = new Ingest({
      normaliser: new Normaliser({ isContainer: (claim) => this.engine.isContainer(claim) }),
      sink: engineSink(this.engine, { wallMs: () => this.nowMs }),
      limitBytes: 2 ** 24,
    });
    const filter = { matchLabels, trustedNamespaces };
    this.poller = new PrometheusPoller(api, filter, async (request) => {
      const answer = await ingest.accept(exportJobOf(request, this.nowMs));
      if (answer.kind !== 'accepted' && answer.kind !== 'partial') throw new Error(answer.kind);
    });
  }

  /** Adds a workload with one pod for each template, at 10.1.0.0 and so on, and a Service of the same name. */
  deploy(uid: string, templates: readonly string[] = ['v1'], kind = 'Deployment'): this {
    const [namespace = '', name = ''] = uid.split('/');
    const workload = { apiVersion: 'apps/v1', kind, namespace, name, uid };
    const deltas = templates.map((templateHash, at) => {
      const pod = { namespace, name: `${name}-${at}`, uid: `${namespace}.${name}-${at}` };
      const facts: ContainerFacts = {
        ref: { pod, workload, container: 'app' },
        templateHash,
        memoryLimitBytes: 2 ** 30,
        restartCount: 0,
        lastTermination: null,
        podReady: true,
        startedAtMs: 1,
        podCreatedAtMs: 1,
      };
      const placement = { nodeName: '', ips: [`10.1.0.${at}`] };
      return {
        kind: 'upsert',
        podUid: pod.uid,
        containers: [facts],
        labels: { name },
        placement,
      } as const;
    });
    const service = { namespace, name, ips: [], selector: { name } };
    this.engine.apply(deltas, [{ kind: 'upsert', service }]);
    this.#pods.set(
      uid,
      deltas.map(({ podUid }) => podUid),
    );
    return this;
  }

  /** The uids of the pods of a workload. */
  pods(uid: string): readonly string[] {
    return this.#pods.get(uid) ?? [];
  }

  /** Binds triggers, each to one workload. */
  watch(...triggers: readonly (readonly [detector: string, uid: string, params?: object])[]): this {
    this.engine.bind(
      triggers.map(([detector, uid, params = {}], at) => ({
        trigger: { policyUid: uid, policyNamespace: '', policyName: uid, trigger: `${at}` },
        detector,
        params,
        containers: this.pods(uid).map((pod) => `${pod}/app`),
      })),
    );
    return this;
  }

  /** Lets time pass, and polls twice a minute. `each` runs every five seconds. */
  async run(seconds: number, each: () => unknown = () => {}): Promise<this> {
    const namespaces = [...new Set([...this.#pods.keys()].map((uid) => uid.split('/')[0] ?? ''))];
    for (let ms = 0; ms < 1_000 * seconds; ms += 5_000) {
      this.nowMs += 5_000;
      await each();
      if (this.nowMs % POLL_MS === 5_000) await this.poller.poll(namespaces, this.nowMs);
      this.engine.expire(this.nowMs);
      this.evidence.push(...this.engine.tick(this.nowMs));
    }
    return this;
  }

  /** What invariants get of a workload, for two whole minutes that have been polled. */
  served(uid: string) {
    const untilMs = Math.floor((this.nowMs - 5_000) / POLL_MS) * POLL_MS - 1;
    const range = { sinceMs: untilMs + 1 - 120_000, untilMs };
    return this.engine.query({ kind: 'served', podUids: this.pods(uid), besides: null, ...range })
      .all;
  }

  /** The newest evidence of a detector about a workload. */
  newest(detector: string, uid: string): Evidence | undefined {
    return this.evidence.findLast(
      (each) => each.detector === detector && each.subject.workload?.uid === uid,
    );
  }
}
