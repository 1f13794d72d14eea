// SPDX-License-Identifier: Apache-2.0
/** Faults of new pods that come from their volume or their node. Only their Events and the Nodes show these. Pure. */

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
/** The fields of a pod that decide where it runs, and how its volumes are set up. */
const POD_SETUP_FIELD =
  /^\/(volumes|securityContext|serviceAccount|node|affinity|tolerations|topology|runtimeClass|hostUsers)/;

const hasCrashed = ({ containers }: PodFacts): boolean =>
  containers.some(({ lastTermination }) => lastTermination !== null);

/** Empty unless a release is rolled out, and only some of its pods crash. */
const nodesWithCrashes = ({ release, peers }: VerdictFacts): readonly string[] => {
  const pods = peers.filter(({ deleting }) => !deleting);
  const isPartial =
    release?.fault === 'crashes' &&
    pods.every(({ templateHash }) => templateHash === release.template) &&
    !pods.every(hasCrashed);
  const nodes = new Set(pods.filter(hasCrashed).flatMap(({ nodeName }) => nodeName ?? []));
  return isPartial && nodes.size <= MAX_NODES ? [...nodes].sort() : [];
};

/** Returns what to read into `dependencies`. */
export const surroundingReads = (facts: VerdictFacts): Readonly<Record<string, Place>> => {
  const { release, target } = facts;
  if (release?.kind === 'NotReady' && target?.phase === 'Pending' && target.nodeName !== null) {
    const fieldSelector = `involvedObject.uid=${target.uid}`;
    return {
      podEvents: { ...CORE, resource: 'events', namespace: target.namespace, fieldSelector },
    };
  }
  return Object.fromEntries(
    nodesWithCrashes(facts).map((name) => [`Node/${name}`, { ...CORE, resource: 'nodes', name }]),
  );
};

/** Newest first. The messages are whole, because the cause comes last, and not masked, so they must not be quoted. */
export const podEvents = ({ dependencies, target }: VerdictFacts): readonly ObjectEvent[] =>
  listAt(dependencies, 'podEvents', 'items')
    .filter((raw) => textAt(raw, 'involvedObject', 'uid') === target?.uid)
    .map((raw) => ({ ...eventOf(raw), message: textAt(raw, 'message') }))
    .sort((a, b) => b.lastMs - a.lastMs);

/** Says that the new pod waits for a volume that only the end of a previous pod would free. */
export const heldVolume = (facts: VerdictFacts): string | null => {
  const { target, peers } = facts;
  const holder = volumeHolder(startFailureIn(podEvents(facts)), peers);
  return holder && holder.templateHash !== target?.templateHash
    ? `pod ${target?.name} waits for a ReadWriteOnce volume that pod ${holder.name} uses on another node, as the pod of any release would`
    : null;
};

/** Says that the kubelet cannot mount a volume of the new pod, although the release has changed nothing about that. */
export const failedVolume = ({ from, to }: RollbackPlan, facts: VerdictFacts): string | null => {
  const failure = startFailureIn(podEvents(facts));
  if (failure === undefined || !isVolumeEvent(failure) || facts.target?.templateHash !== from.hash)
    return null;
  const changes = difference(at(to.template, 'spec'), at(from.template, 'spec'));
  return changes.some(
    ({ path }) => POD_SETUP_FIELD.test(path) || /\/volume(Mounts|Devices)/.test(path),
  )
    ? null
    : `pod ${facts.target.name} waits for a volume (${failure.reason}), which the changes of the template do not explain`;
};

/** Says that pods crash only on nodes that joined while the release ran well. */
export const onlyOnNewNodes = (facts: VerdictFacts): string | null => {
  const nodes = nodesWithCrashes(facts);
  const joinedMs = Math.min(
    ...nodes.map(
      (name) => timeAt(facts.dependencies, `Node/${name}`, 'metadata', 'creationTimestamp') ?? 0,
    ),
  );
  const working = facts.peers.filter((pod) => serves(pod) && !hasCrashed(pod));
  return nodes.length > 0 &&
    working.every(({ nodeName }) => !nodes.includes(nodeName ?? '')) &&
    working.some(({ createdAtMs }) => createdAtMs + STEADY_MS <= joinedMs)
    ? `its pods crash only on node ${someOf(nodes)}, which joined the cluster after the release had started well`
    : null;
};
