// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the steps of a policy that this cluster cannot carry out, so that its status says so before the first
 * incident. Discovery decides, not the version number: distributions turn feature gates on and off.
 */
import { actionOf, type HealingPolicy } from '../../api/healing-policy.ts';
import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { ClusterPort } from '../../base/domain/cluster/cluster.ts';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';
import { listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { actions } from '../healing/actions/index.ts';
import type { Action } from '../healing/execute/action.ts';

/** A cluster is upgraded under a running operator. */
const MAX_AGE_MS = 60_000;

/** The names of the resources and subresources of the core API group. */
type Served = Fact<ReadonlySet<string>>;

/** The condition `ActionsSupported` of a policy. */
export interface SupportCondition {
  readonly type: 'ActionsSupported';
  readonly holds: boolean | null;
  readonly reason: 'Supported' | 'KubernetesTooOld' | 'DiscoveryFailed';
  readonly message: string;
}

const requirementsOf = ({ spec }: HealingPolicy) =>
  spec.actions.flatMap((step) => {
    const action: Pick<Action, 'requires'> | undefined = actions.find(
      ({ id }) => id === actionOf(step).type,
    );
    return action?.requires === undefined ? [] : [{ step: step.name, ...action.requires }];
  });

/** Derives the condition from the resources that the steps need and those that are served. */
export const conditionOf = (
  required: ReturnType<typeof requirementsOf>,
  served: Served,
): SupportCondition => {
  const type = 'ActionsSupported';
  if (served.kind === 'unknown') {
    return { type, holds: null, reason: 'DiscoveryFailed', message: served.missing };
  }
  const missing = required.filter(({ resource }) => !served.value.has(resource));
  if (missing.length === 0) return { type, holds: true, reason: 'Supported', message: '' };
  const messages = missing.map(
    ({ step, resource, kubernetes }) =>
      `step ${step} cannot run: the API server does not serve ${resource}, which needs Kubernetes ${kubernetes} or later. Upgrade the cluster or remove the step`,
  );
  return { type, holds: false, reason: 'KubernetesTooOld', message: messages.join('; ') };
};

/** Reads discovery at most once a minute, and only while a policy depends on it. */
export class ServerFeatures {
  readonly #cluster: ClusterPort;
  readonly #clock: Clock;
  #last: { readonly atMs: MonoMs; readonly served: Promise<Served> } | undefined;

  constructor(cluster: ClusterPort, clock: Clock) {
    this.#cluster = cluster;
    this.#clock = clock;
  }

  /** Returns the condition of a policy; `undefined` when its steps run on every supported version. */
  async conditionFor(policy: HealingPolicy): Promise<SupportCondition | undefined> {
    const required = requirementsOf(policy);
    if (required.length === 0) return undefined;
    const nowMs = this.#clock.monoMs();
    if (this.#last === undefined || nowMs - this.#last.atMs >= MAX_AGE_MS) {
      this.#last = { atMs: nowMs, served: this.#discover() };
    }
    return conditionOf(required, await this.#last.served);
  }

  async #discover(): Promise<Served> {
    const reply = await this.#cluster.send({ verb: 'get', group: '', version: 'v1', resource: '' });
    if (reply.kind !== 'ok') return unknown(`cannot read /api/v1: ${reply.message}`);
    const names = listAt(reply.body, 'resources').map((each) => textAt(each, 'name'));
    return known(new Set(names), this.#clock.wallMs(), 'GET /api/v1');
  }
}
