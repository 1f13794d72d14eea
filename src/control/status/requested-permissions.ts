// SPDX-License-Identifier: Apache-2.0

import type { HealingPolicy } from '../../api/healing-policy.ts';
import { isActingMode } from '../../api/healing-policy.ts';
import { restoresTemplate } from '../../base/domain/actions/action-traits.ts';
import type { ClusterPort } from '../../base/domain/cluster/cluster.ts';
import {
  collectionOf,
  isHealable,
  isOptionalKind,
  isUndoneByAbort,
} from '../../base/domain/cluster/workload-kinds.ts';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';
import { isRenderedByChart } from '../../kubernetes/objects/chart-policy.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';

/** A user waits for the end of a denial, but a permission is seldom taken away. */
const TTL_MS = { denied: 60_000, allowed: 600_000 } as const;

/** The next step for the chart's policy in a dry run is the one that `doctor` and the README give. */
const remedyFor = (policy: HealingPolicy): string =>
  isRenderedByChart(policy) && policy.spec.mode === 'DryRun'
    ? 'upgrade the chart with `--reuse-values --set offerFixes=true`, which proposes fixes for approval and includes `rbac.rollback=true`'
    : 'upgrade the chart with `--reuse-values --set rbac.rollback=true`';

/** Checks the opt-in permission for `rollback`, so that a user learns that it is missing before a bad release. */
export class RequestedPermissions {
  readonly #cluster: ClusterPort;
  readonly #clock: Clock;
  readonly #answers = new Map<string, { readonly atMs: MonoMs; readonly allowed: unknown }>();

  constructor(cluster: ClusterPort, clock: Clock) {
    this.#cluster = cluster;
    this.#clock = clock;
  }

  /** Lists the opt-in permissions that a policy needs in order to act, and that the operator lacks. */
  async missingFor(policy: HealingPolicy): Promise<readonly string[]> {
    const { metadata, spec } = policy;
    if (
      !spec.actions.some(
        (step) => Object.keys(step).some(restoresTemplate) && isActingMode(step.mode ?? 'Auto'),
      )
    )
      return [];
    // Roles from before a kind was supported must not make a policy for all workloads unready.
    const isBroad = spec.targets.some(({ kind }) => !isOptionalKind(kind));
    const needed = spec.targets.filter(
      ({ kind, selector }) => isHealable(kind) && !(isBroad && selector && isOptionalKind(kind)),
    );
    for (const { kind, resourceName } of needed) {
      const { group, resource } = collectionOf(kind);
      const call = {
        verb: 'patch',
        group,
        resource,
        namespace: metadata.namespace,
        name: resourceName,
        ...(isUndoneByAbort(kind) && { subresource: 'status' }),
      };
      if (await this.isDenied(call, spec.mode))
        return [
          `may not patch ${resource}.${group}, which \`rollback\` needs: ${remedyFor(policy)}`,
        ];
    }
    return [];
  }

  /**
   * Whether the operator is known to lack a permission.
   * @param mode a policy's. A new mode asks again, since the upgrade that raises it usually grants the permission too.
   */
  async isDenied(resourceAttributes: object, mode = ''): Promise<boolean> {
    const nowMs = this.#clock.monoMs();
    // The oldest come first.
    for (const [each, { atMs }] of this.#answers) {
      if (nowMs - atMs <= TTL_MS.allowed) break;
      this.#answers.delete(each);
    }
    const key = JSON.stringify([resourceAttributes, mode]);
    const known = this.#answers.get(key);
    if (known && (known.allowed === true || nowMs - known.atMs <= TTL_MS.denied))
      return known.allowed === false;
    const reply = await this.#cluster.send({
      verb: 'create',
      group: 'authorization.k8s.io',
      version: 'v1',
      resource: 'selfsubjectaccessreviews',
      body: { spec: { resourceAttributes } },
    });
    const allowed = reply.kind === 'ok' ? at(reply.body, 'status', 'allowed') : undefined;
    this.#answers.delete(key);
    this.#answers.set(key, { atMs: nowMs, allowed });
    return allowed === false;
  }
}
