// SPDX-License-Identifier: Apache-2.0
/** The connection to another cluster in which Argo CD runs. Healing must not depend on it, so it is made on first use, and fails fast. */

import type { ApiReply, ClusterPort } from '../base/domain/cluster/cluster.ts';
import type { Clock } from '../base/domain/runtime/clock.ts';
import type { Log } from '../base/instrumentation/log.ts';
import { VERSION } from '../base/version.ts';
import { createClusterPort } from '../kubernetes/client/cluster-port.ts';
import { kubeconfigEndpoint } from '../kubernetes/client/transport/kubeconfig.ts';
import { createTransport, type Transport } from '../kubernetes/client/transport/transport.ts';
import { withoutTerm } from '../kubernetes/client/write-guard.ts';

const DEADLINE_MS = 5_000;
const PAUSE_MS = 30_000;

/** Tenants may read this, so the details are only logged. */
const FAILED: ApiReply = {
  kind: 'notSent',
  message: "the cluster of Argo CD cannot be read: see the operator's log",
};

export class HubConnection implements ClusterPort {
  readonly #path: string;
  readonly #clock: Clock;
  readonly #log: Log;
  #transport: Transport | undefined;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #warnAtMs = Number.NEGATIVE_INFINITY;

  constructor(kubeconfig: string, clock: Clock, log: Log) {
    this.#path = kubeconfig;
    this.#clock = clock;
    this.#log = log;
  }

  readonly send: ClusterPort['send'] = async (request, signal) => {
    if (request.verb !== 'get' || this.#clock.monoMs() < this.#retryAtMs) return FAILED;
    const reply = await this.#connect().then(
      (port) => port.send(request, signal),
      (error: unknown): ApiReply => ({ kind: 'notSent', message: String(error) }),
    );
    const status = reply.kind === 'refused' ? reply.status : 0;
    if (reply.kind === 'ok' || status === 404) return reply;
    const nowMs = this.#clock.monoMs();
    if (nowMs >= this.#warnAtMs) {
      this.#warnAtMs = nowMs + PAUSE_MS;
      this.#log.warn('cannot read an Application in the cluster of Argo CD', {
        detail: reply.message,
      });
    }
    // Any tenant's label can name a forbidden namespace, which must not pause the reads for others.
    if (status === 403) return reply;
    this.#retryAtMs = nowMs + PAUSE_MS;
    return FAILED;
  };

  async close(): Promise<void> {
    await this.#transport?.close();
  }

  async #connect(): Promise<ClusterPort> {
    if (this.#transport === undefined) {
      const endpoint = await kubeconfigEndpoint({ path: this.#path });
      const userAgent = (): string => `homeostat/${VERSION}`;
      this.#transport ??= createTransport({
        endpoint,
        clock: this.#clock,
        userAgent,
        deadlineMs: DEADLINE_MS,
      });
    }
    return createClusterPort(this.#transport, withoutTerm(DEADLINE_MS));
  }
}
