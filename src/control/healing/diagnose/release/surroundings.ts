// SPDX-License-Identifier: Apache-2.0
/**
 * Finds faults of new pods that come from their volume or their node, and so clear the release. Only the pod's Events
 * and the Nodes show these, so `surroundingReads` says which of them to read. Each check returns its reason, or `null`.
 */

import { type PodFacts, serves } from '../../../../base/domain/actions/healing.ts';
import { someOf } from '../../../../base/domain/evidence/platform.ts';
import { at, listAt, textAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../gather/reads.ts';
import type { ObjectEvent } from '../../detect/availability/finding.ts';
import { eventOf } from '../../detect/availability/lookups.ts';
import {
  isVolumeEvent,
  startFailureIn,
  volumeHolder,
} from '../../detect/availability/start-failure.ts';
import { difference } from './difference.ts';
import type { VerdictFacts } from './facts.ts';
import type { RollbackPlan } from './revisions.ts';

const CORE = { group: '', version: 'v1' } as const;
const MAX_NODES = 8;
/** A release whose pods have run this long has started well. */
const STEADY_MS = 60_000;
/**
 * The fields of a pod that decide where it runs, and how its volumes are set up. Each is a prefix: `node` stands for
 * `nodeName` and `nodeSelector`, and `topology` for `topologySpreadConstraints`.
 */
const POD_SETUP_FIELD =
  /^\/(volumes|securityContext|serviceAccount|node|affinity|tolerations|topology|runtimeClass|hostUsers)/;

const hasCrashed = ({ containers }: PodFacts): boolean =>
  containers.some(({ lastTermination }) => lastTermination !== null);

/** Returns the nodes with crashing pods, if the release is fully rolled out and only some of its pods crash. */
const nodesWithCrashes = ({ release: comparison, peers }: VerdictFacts): readonly string[] => {
  const pods = peers.filter(({ deleting }) => !deleting);
  const isRolledOut = pods.every(({ templateHash }) => templateHash === comparison?.template);
  if (comparison?.fault !== 'crashes' || !isRolledOut || pods.every(hasCrashed)) return [];
  const nodes = new Set(pods.filter(hasCrashed).flatMap(({ nodeName }) => nodeName ?? []));
  return nodes.size <= MAX_NODES ? [...nodes].sort() : [];
};

/**
 * Returns what to read into `dependencies`: the Events of a new pod that has a node but does not start, or else the
 * Nodes on which pods crash.
 */
export const surroundingReads = (facts: VerdictFacts): Readonly<Record<string, Place>> => {
  const { release: comparison, target } = facts;
  if (comparison?.kind === 'NotReady' && target?.phase === 'Pending' && target.nodeName !== null) {
    const fieldSelector = `involvedObject.uid=${target.uid}`;
    return {
      podEvents: { ...CORE, resource: 'events', namespace: target.namespace, fieldSelector },
    };
  }
  return Object.fromEntries(
    nodesWithCrashes(facts).map((name) => [`Node/${name}`, { ...CORE, resource: 'nodes', name }]),
  );
};

/**
 * Returns the Events of the target pod, newest first. Their messages are not shortened, because the cause comes last.
 * They are not masked either, so they must not be quoted.
 */
export const podEvents = ({ dependencies, target }: VerdictFacts): readonly ObjectEvent[] =>
  listAt(dependencies, 'podEvents', 'items')
    .filter((raw) => textAt(raw, 'involvedObject', 'uid') === target?.uid)
    .map((raw) => ({ ...eventOf(raw), message: textAt(raw, 'message') }))
    .sort((a, b) => b.lastMs - a.lastMs);

/** Says that the new pod waits for a volume that only the end of a previous pod would free. */
export const heldVolume = (facts: VerdictFacts): string | null => {
  const { target, peers } = facts;
  const holder = volumeHolder(startFailureIn(podEvents(facts)), peers);
  // Only a previous pod clears the release. If a new pod has the volume, the rollout is not what blocks the other one.
  if (!holder || holder.templateHash === target?.templateHash) return null;
  return `pod ${target?.name} waits for a ReadWriteOnce volume that pod ${holder.name} uses on another node, as the pod of any release would`;
};

/** Says that the kubelet cannot mount a volume of the new pod, although the release has changed nothing about that. */
export const failedVolume = ({ from, to }: RollbackPlan, facts: VerdictFacts): string | null => {
  const failure = startFailureIn(podEvents(facts));
  if (failure === undefined || !isVolumeEvent(failure) || facts.target?.templateHash !== from.hash)
    return null;
  const changes = difference(at(to.template, 'spec'), at(from.template, 'spec'));
  const mayAffectVolumes = changes.some(
    ({ path }) => POD_SETUP_FIELD.test(path) || /\/volume(Mounts|Devices)/.test(path),
  );
  if (mayAffectVolumes) return null;
  return `pod ${facts.target.name} waits for a volume (${failure.reason}), which the changes of the template do not explain`;
};

/** Says that pods crash only on nodes that joined while the release ran well. */
export const onlyOnNewNodes = (facts: VerdictFacts): string | null => {
  const nodes = nodesWithCrashes(facts);
  if (nodes.length === 0) return null;
  // A Node that could not be read gets the time 0, so it never counts as new.
  const joinedAtMs = (name: string): number =>
    timeAt(facts.dependencies, `Node/${name}`, 'metadata', 'creationTimestamp') ?? 0;
  const firstJoinedMs = Math.min(...nodes.map(joinedAtMs));
  const healthyPods = facts.peers.filter((pod) => serves(pod) && !hasCrashed(pod));
  const allRunElsewhere = healthyPods.every(({ nodeName }) => !nodes.includes(nodeName ?? ''));
  const ranWellBefore = healthyPods.some(
    ({ createdAtMs }) => createdAtMs + STEADY_MS <= firstJoinedMs,
  );
  if (!allRunElsewhere || !ranWellBefore) return null;
  return `its pods crash only on node ${someOf(nodes)}, which joined the cluster after the release had started well`;
};
