// SPDX-License-Identifier: Apache-2.0
/**
 * Compares the responses of each route and workload with their own past. It asks every witness separately: a proxy also
 * sees the requests that it rejects itself, and the pods also see those that pass no proxy.
 */

import { type ServiceName, serviceKey } from '../../../base/domain/cluster/entity.ts';
import type {
  GoodShare,
  GoodShareQuery,
  Shift,
} from '../../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Use } from '../../core/stores.ts';
import { throttle } from '../../core/throttle.ts';
import { GraphStore } from '../../graph/graph-store.ts';
import { RequestLedger } from '../../requests/ledger.ts';
import { goodShareOf } from '../../requests/responses/good-share.ts';
import { type Counted, Responses } from '../../requests/responses/responses.ts';
import { ShiftWatch } from '../../requests/responses/shift-watch.ts';
import type { Witness } from './witness.ts';

const INTERVAL_MS = 5_000;
/** A Service without reports is forgotten after this time. */
const IDLE_MS = 900_000;

export class Shifts {
  readonly #use: Use;
  readonly #ofRoutes: () => Iterable<Witness>;
  /** From ingress-nginx, whose metrics name the Service. */
  readonly #ofServices = new Map<string, Witness>();
  readonly #watches = new WeakMap<Responses, ShiftWatch>();
  readonly #isDue = throttle(INTERVAL_MS);
  /** By the uid of the workload. */
  #witnesses = new Map<string, Witness[]>();
  all: readonly Shift[] = [];

  constructor(use: Use, ofRoutes: () => Iterable<Witness>) {
    this.#use = use;
    this.#ofRoutes = ofRoutes;
  }

  addOfService(service: ServiceName, counted: Counted): void {
    const workload = this.#use(GraphStore).workloadOfService(service.namespace, service.name);
    if (!workload || Number.isNaN(counted.status)) return;
    const key = serviceKey(service);
    const responses = this.#ofServices.get(key)?.responses ?? new Responses();
    this.#ofServices.set(key, { workload, service: service.name, address: '', responses });
    responses.add(counted);
  }

  assess(nowMs: UnixMs): void {
    if (!this.#isDue(nowMs)) return;
    for (const [key, { responses }] of this.#ofServices)
      if (Math.abs(nowMs - responses.untilMs) > IDLE_MS) this.#ofServices.delete(key);
    const witnesses = [...this.#ofRoutes(), ...this.#ofServices.values(), ...this.#ofPods()];
    this.#witnesses = Map.groupBy(witnesses, ({ workload }) => workload.uid);
    this.all = witnesses.flatMap(({ responses, ...place }) => {
      const watch = this.#watches.getOrInsertComputed(responses, () => new ShiftWatch());
      const shift = watch.assess(responses, nowMs);
      return shift ? { ...place, ...shift } : [];
    });
  }

  /** Good responses are back only if no witness says otherwise. */
  goodShareOf(query: GoodShareQuery): GoodShare {
    const shares = (this.#witnesses.get(query.workloadUid) ?? [])
      .map(({ responses }) => goodShareOf(responses, query))
      .sort((a, b) => (a.share ?? 2) - (b.share ?? 2));
    return (
      shares.find(({ isBack }) => isBack === false) ??
      shares.find(({ isBack }) => isBack) ??
      shares[0] ?? { former: null, share: null, isBack: null, status: 0 }
    );
  }

  *#ofPods(): Iterable<Witness> {
    for (const { accounts, responses, proxy } of this.#use(RequestLedger).groups()) {
      const [account] = accounts;
      const workload = account?.facts.ref.workload;
      // The responses of a proxy are those of its backends, which may belong to other tenants.
      if (!workload || proxy?.isOnlyWitness || proxy?.isSuspect) continue;
      for (const each of responses.values()) yield { workload, address: '', responses: each };
    }
  }
}
