// SPDX-License-Identifier: Apache-2.0
/**
 * Checks whether a container was really killed at its own memory limit. The kubelet reports `OOMKilled` also when the
 * node has run out of memory, or when files in memory fill the limit. A higher limit makes the first worse and only
 * delays the second, so it is raised without approval only if both are ruled out.
 */
import { because, type Clauses } from '../../../../base/domain/actions/approval-case.ts';
import { at, listAt, textAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';
import { bestEffort } from '../../../gather/reads.ts';
import { NODE_SHARE, nodeUsage } from '../../diagnose/limits/bounds.ts';
import type { OomKill } from '../../diagnose/limits/oom-kills.ts';
import { amountAt, CORE, inPod, presentLimit, resourceOf } from '../../diagnose/limits/target.ts';
import type { RaiseLimitFacts } from './params.ts';

const SYSTEM_OOM = 'SystemOOM';
/** An Event of up to this long before a kill counts too, because the kubelet limits how often it repeats an Event. */
const EVENT_LEAD_MS = 900_000;
/** Samples miss the peak, so this share of the limit counts as having reached it. */
const NEAR_LIMIT = 0.8;
/** metrics-server has seldom measured a container that ends so soon. */
const SHORT_RUN_MS = 60_000;
/** A volume of up to this share of the limit cannot be what fills it. */
const SMALL_VOLUME = 0.1;

const killsOf = (facts: RaiseLimitFacts): readonly OomKill[] =>
  resourceOf(facts) === 'memory' ? (facts.oomKills ?? []) : [];

/** After OOM kills, requests the Events of nodes that ran out of memory. They are in the namespace `default`. */
export const nodeEventReads = (facts: RaiseLimitFacts) => {
  const fieldSelector = `involvedObject.kind=Node,reason=${SYSTEM_OOM}`;
  const nodeEvents = { ...CORE, resource: 'events', namespace: 'default', fieldSelector };
  return bestEffort(killsOf(facts).length > 0 ? { nodeEvents } : {});
};

/** When an Event last occurred. One without a time counts as recent, so that it cannot clear the node. */
const lastSeenMs = (event: unknown): number =>
  timeAt(event, 'series', 'lastObservedTime') ?? timeAt(event, 'lastTimestamp') ?? Infinity;

/** Warns if the node of one of the kills ran out of memory shortly before that kill, or at any time since. */
const exhaustedNode = (facts: RaiseLimitFacts): string | undefined => {
  const events = listAt(facts.dependencies, 'nodeEvents', 'items').filter(
    (each) => at(each, 'reason') === SYSTEM_OOM && at(each, 'involvedObject', 'kind') === 'Node',
  );
  const kill = killsOf(facts).find(({ nodeName, atMs }) =>
    events.some(
      (each) =>
        at(each, 'involvedObject', 'name') === nodeName && lastSeenMs(each) > atMs - EVENT_LEAD_MS,
    ),
  );
  return (
    kill &&
    `node ${kill.nodeName} has run out of memory (Event ${SYSTEM_OOM}), so the container may have been killed below its limit, and a higher one would take more from the node`
  );
};

/** True if a volume keeps its files in memory, and is large enough for them to fill the limit. */
const mayFillLimit = (volume: unknown, limit: number): boolean => {
  // Matches `/dev/shm` and the paths below it: the node's shared memory, whose size the pod does not limit.
  if (/^\/dev\/shm(\/|$)/.test(textAt(volume, 'hostPath', 'path'))) return true;
  if (at(volume, 'emptyDir', 'medium') !== 'Memory') return false;
  // A `sizeLimit` of 0 means no limit, like a missing one; hence `||`.
  return (amountAt(volume, 'emptyDir', 'sizeLimit') || Infinity) > SMALL_VOLUME * limit;
};

const volumeInMemory = (facts: RaiseLimitFacts): string | undefined => {
  const writableNames = listAt(inPod(facts)?.spec, 'volumeMounts')
    .filter((mount) => at(mount, 'readOnly') !== true)
    .map((mount) => textAt(mount, 'name'));
  const volume = listAt(facts.rawTarget, 'spec', 'volumes').find(
    (each) =>
      writableNames.includes(textAt(each, 'name')) && mayFillLimit(each, presentLimit(facts)),
  );
  return volume === undefined
    ? undefined
    : `the files in volume ${textAt(volume, 'name')} are in memory, count against the limit and outlast a restart of the container: check their size first`;
};

/** Other known explanations of the OOM kills, which every request for approval names. */
export const otherExplanations = (facts: RaiseLimitFacts): Clauses =>
  resourceOf(facts) === 'memory'
    ? [because('OtherCause', exhaustedNode(facts)), because('OtherCause', volumeInMemory(facts))]
    : [];

/** Estimates the memory at the kill, by continuing the growth between the last two readings. */
const bytesAtKill = ({ samples, atMs }: OomKill): number => {
  // A single reading serves as both, and so shows no growth.
  const [first, last = first] = samples;
  if (first === undefined || last === undefined) return 0;
  if (last.bytes <= first.bytes) return last.bytes;
  const bytesPerMs = (last.bytes - first.bytes) / (last.timeMs - first.timeMs);
  return last.bytes + bytesPerMs * (atMs - last.timeMs);
};

/** True if the node is known to have enough free memory for the container to reach its present limit. */
const nodeHasRoom = (facts: RaiseLimitFacts): boolean => {
  const allocatable = amountAt(facts.dependencies?.['node'], 'status', 'allocatable', 'memory');
  return (nodeUsage(facts) ?? Infinity) + presentLimit(facts) <= NODE_SHARE * (allocatable ?? 0);
};

/**
 * Says why the node cannot be ruled out as the cause; `null` if it can. This matters when no reading shows the
 * container near its limit, as after a sudden peak.
 */
const whyNodeMayBeCause = (facts: RaiseLimitFacts, kills: readonly OomKill[]): string | null => {
  if (!facts.dependencies?.['nodeEvents'])
    return 'the Events of its node, in the namespace default, could not be read';
  if (!nodeHasRoom(facts))
    return `node ${facts.target.nodeName} is not known to have that much free`;
  // The checks above do not clear the node: its Event can be lost, and it has free memory again right after a kill.
  // But it is unlikely that a node is full at every start of the container, or that several nodes are full.
  const isKilledAtStart = kills.every(({ ranMs = Infinity }) => ranMs < SHORT_RUN_MS);
  const isOnSeveralNodes = new Set(kills.map(({ nodeName }) => nodeName)).size > 1;
  return isKilledAtStart || isOnSeveralNodes
    ? null
    : `it was killed only on node ${kills[0]?.nodeName}, which may have run out of memory`;
};

/** Says why the kills are not known to be at the container's own limit; `null`: they are, or there are none. */
export const whyLimitUnproven = (facts: RaiseLimitFacts): string | null => {
  const kills = killsOf(facts);
  const nearLimit = NEAR_LIMIT * presentLimit(facts);
  if (kills.length === 0 || kills.some((kill) => bytesAtKill(kill) >= nearLimit)) return null;
  const why = whyNodeMayBeCause(facts, kills);
  return why && `container ${facts.container} was not measured near its limit, and ${why}`;
};
