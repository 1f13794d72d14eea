// SPDX-License-Identifier: Apache-2.0
/**
 * Finds admission webhooks that cannot respond. Either their Service has no Ready pod, or the API server refuses
 * pods because its calls to them fail.
 */

import { objectText, someOf } from '../../../../base/domain/evidence/platform.ts';
import type {
  PlatformObject,
  Webhook,
} from '../../../../kubernetes/objects/platform/platform-object.ts';
import { backendOf } from './backends.ts';
import {
  describe,
  type ExaminedWorkload,
  explained,
  namespacesOf,
  type PlatformFinding,
  type View,
} from './finding.ts';
import { mayBeCalled } from './webhook-reach.ts';

type Configured = Webhook & { readonly configuration: PlatformObject };

const FIX =
  'repair its backend. Delete the configuration only if its product was uninstalled: without it, or with failurePolicy Ignore, objects are admitted without its checks and changes';

/**
 * Returns whether a workload's refusal is older than a Ready pod of the backend. A controller keeps reporting its last
 * refusal for up to 17 minutes after the backend has returned.
 */
const isOutdated = (
  { finding }: ExaminedWorkload,
  { pods }: ReturnType<typeof backendOf>,
): boolean =>
  finding?.webhook?.isConnectionError === true &&
  pods.some(({ readySinceMs }) => (readySinceMs ?? 0) > finding.sinceMs);

/**
 * A webhook that covers pods, by name or with `*`, is an outage from the start, so that the level does not rise with
 * its first victim.
 */
const levelOf = (
  refused: readonly ExaminedWorkload[],
  resources: readonly string[],
): PlatformFinding['level'] =>
  refused.length > 0 || resources.some((each) => /^(?:pods$|\*)/.test(each))
    ? 'Outage'
    : 'Degraded';

const noteOn = (all: readonly Webhook[]): string =>
  all.every(({ isIgnored }) => isIgnored)
    ? 'Webhooks that are skipped, because they have no backend'
    : 'Webhooks without a backend that match nothing';

/**
 * Returns the finding for one backend, if it is down or calls to it fail.
 * @param all the webhooks that share that backend
 * @param failing the workloads whose pods are refused because a call to any webhook fails
 */
const findingOf = (
  all: readonly Configured[],
  failing: readonly ExaminedWorkload[],
  view: View,
): readonly PlatformFinding[] => {
  const backend = backendOf(all[0]?.service, view);
  const { absence, workloads } = backend;
  const hasRefused = ({ name, isOff }: Webhook) =>
    !isOff && failing.some(({ finding }) => finding?.webhook?.name === name);
  // These webhooks block writes when they fail. One without a backend counts only if it matches something.
  const enforced = all
    .filter(({ isIgnored }) => !isIgnored)
    .filter((each) => !absence || mayBeCalled(each, view) || hasRefused(each));
  const { name, service, configuration } = (enforced[0] ?? all[0]) as Configured;
  const refused = failing.filter(
    (each) =>
      enforced.some((hook) => hook.name === each.finding?.webhook?.name) &&
      !isOutdated(each, backend),
  );
  const resources = [...new Set(enforced.flatMap((each) => each.resources))];
  const common = {
    object: configuration.ref,
    reason: 'WebhookUnavailable',
    level: levelOf(refused, resources),
    impact: `the API server refuses the writes that it covers (${someOf(resources)})`,
    fix: FIX,
    needs: service && [service],
    victims: refused.map(explained),
    forVictims: 'an admission webhook does not answer',
  } as const;
  // First case: the backend has no Ready pod.
  if (absence && service) {
    // If nothing dates the absence, the operator counts from when it first sees it (`null`). A scan uses 0, which the
    // `Math.max` below turns into the creation of the configuration.
    const isScan = view.changedAtMs !== undefined;
    const sinceMs = absence.sinceMs ?? (isScan ? 0 : null);
    return [
      {
        ...common,
        ...absence,
        message: `webhook ${name} calls ${objectText(service)}, which ${absence.message}`,
        sinceMs: sinceMs === null ? null : Math.max(sinceMs, configuration.createdMs),
        isUndated: absence.sinceMs === null,
        ...(refused.length > 0 && { waitMs: 0 }),
        note: enforced.length > 0 ? undefined : noteOn(all),
      },
    ];
  }
  // Second case: the backend is not known to be down, but calls to it fail.
  const [first] = refused
    .flatMap(({ finding }) => finding ?? [])
    .sort((a, b) => a.sinceMs - b.sinceMs);
  if (first?.webhook === undefined) return [];
  return [
    {
      ...common,
      message: `calls to webhook ${first.webhook.name} fail: ${first.webhook.error}`,
      sinceMs: first.sinceMs,
      waitMs: 0,
      backends: workloads.map(({ ref }) => ref),
      inspect: workloads[0] && describe(workloads[0].ref),
      // The refusals may come from Events, which anyone can write in their own namespace. So one namespace alone cannot
      // declare an outage of the cluster.
      ...(namespacesOf(refused).size < 2 && {
        level: 'Degraded',
        doubt: 'only one namespace shows it',
      }),
    },
  ];
};

/** Makes one finding for each backend, since a product often has several webhooks on the same one. */
export const deadWebhooks = (view: View): readonly PlatformFinding[] => {
  const all = view.objects
    .flatMap(
      (configuration) => configuration.webhooks?.map((each) => ({ ...each, configuration })) ?? [],
    )
    .filter(({ resources }) => resources.length > 0);
  const failing = view.subjects.filter(({ finding }) => finding?.webhook);
  const groups = Map.groupBy(all, ({ service, name }) => (service ? objectText(service) : name));
  return [...groups.values()].flatMap((group) => findingOf(group, failing, view));
};
