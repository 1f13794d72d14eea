// SPDX-License-Identifier: Apache-2.0
/** Finds objects whose deletion does not end, and says what blocks it. */

import { objectText, someOf } from '../../../../base/domain/evidence/platform.ts';
import type { PlatformObject } from '../../../../kubernetes/objects/platform/platform-object.ts';
import { describe, type PlatformFinding, PROGRESS_MS, type View } from './finding.ts';

/** What blocks a deletion. `isSlow`: it may be ordinary work that takes long. */
type Blocker = Pick<PlatformFinding, 'message' | 'fix' | 'inspect'> & { readonly isSlow?: boolean };

const FINALIZER_ADVICE =
  'repair the controller that owns the finalizer. Removing a finalizer by hand skips its clean-up, so volumes, load balancers or cloud resources may be left behind';

/** The deletion of these kinds waits for a drain, which can take long. */
const DRAINED_FIRST = ['Node', 'NodeClaim', 'Machine'];

const namespaceBlocker = ({ ref, deletion }: PlatformObject, { objects }: View): Blocker => {
  const { obstacles = [], finalizers = [] } = deletion ?? {};
  const blockedContents = objects
    .filter((each) => each.ref.namespace === ref.name && each.deletion?.finalizers.length)
    .map((each) => each.ref);
  const parts = obstacles.slice(0, 2);
  if (finalizers.length > 0) parts.push(`it waits for the finalizer ${someOf(finalizers)}`);
  if (blockedContents.length > 0)
    parts.push(`it waits for ${someOf(blockedContents.map(objectText))}`);
  return {
    message: parts.join('; ') || 'its contents are still being deleted',
    fix: `repair the API that does not answer, or ${FINALIZER_ADVICE}`,
    inspect: blockedContents[0] && describe(blockedContents[0]),
    // If nothing is named as a blocker, its pods may just have a long grace period.
    isSlow: parts.length === 0,
  };
};

/** Finds what blocks a deletion. The special cases come first, since their advice warns of a loss of data. */
const blockerOf = (object: PlatformObject, view: View): Blocker => {
  const { ref, deletion, trouble } = object;
  if (ref.kind === 'Namespace') return namespaceBlocker(object, view);
  const user =
    ref.kind === 'PersistentVolumeClaim' &&
    view.state.pods(ref.namespace).find(({ facts }) => facts.claims.includes(ref.name));
  if (user)
    return {
      message: `pod ${user.facts.name} still uses it`,
      fix: 'the claim goes as soon as that pod does, and with the reclaim policy Delete so does its data. To keep the data, first set the policy of its PersistentVolume to Retain',
    };
  if (deletion?.finalizers.includes('kubernetes.io/pv-protection'))
    return {
      message: 'the finalizer kubernetes.io/pv-protection keeps it while a claim is bound to it',
      fix: 'the volume goes as soon as its claim does, and with the reclaim policy Delete so does its data. To keep the data, first set that policy to Retain',
    };
  // No finalizer is left, so this is a pod whose kubelet has not confirmed its end.
  if (!deletion?.finalizers.length)
    return {
      message: 'its grace period is over, and its end has not been confirmed',
      fix: 'check the kubelet and the container runtime of its node. A forced deletion does not stop its processes, which may go on writing beside their replacement',
    };
  return {
    message: `it waits for the finalizer ${someOf(deletion.finalizers)}${trouble ? `; ${trouble.text}` : ''}`,
    fix: FINALIZER_ADVICE,
    isSlow: DRAINED_FIRST.includes(ref.kind) || trouble?.state === 'Progressing',
  };
};

export const stuckDeletions = (view: View): readonly PlatformFinding[] => {
  const deleted = view.objects.filter(({ deletion }) => deletion);
  const deletedNamespaces = new Set(
    deleted.flatMap(({ ref }) => (ref.kind === 'Namespace' ? ref.name : [])),
  );
  return deleted.flatMap((object) => {
    const { ref, deletion, needs } = object;
    // A pod on a lost node stays until the node goes, and a namespace waits for its contents. In both cases the node or
    // the namespace is reported instead.
    const isOnLostNode =
      ref.kind === 'Pod' && view.state.pod(ref.uid)?.trouble?.state === 'NodeLost';
    if (deletedNamespaces.has(ref.namespace) || isOnLostNode) return [];
    const { isSlow, ...blocker } = blockerOf(object, view);
    return {
      ...blocker,
      object: ref,
      reason: 'DeletionStuck',
      level: 'AtRisk',
      impact: 'it cannot be created again, and keeps what it holds',
      sinceMs: deletion?.dueMs ?? null,
      waitMs: isSlow ? PROGRESS_MS : view.settleMs,
      needs,
    };
  });
};
