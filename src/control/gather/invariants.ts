// SPDX-License-Identifier: Apache-2.0
/** Live reads of the invariants that an action may not make worse, and of only the facts that they need. */

import { exceptionFor, type InvariantSpec, isAbout } from '../../api/invariant-spec.ts';
import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type {
  NodeFacts,
  PodFacts,
  RequestFacts,
  WorkloadFacts,
} from '../../base/domain/actions/healing.ts';
import type { GroupLookup } from '../../base/domain/cluster/group-standing.ts';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import { type RequestMinute, SERVED_MS } from '../../base/domain/telemetry/measured.ts';
import { RECORDS } from '../../kubernetes/objects/healing-action.ts';
import { parseInvariantSpec } from '../../kubernetes/objects/parse-kinds.ts';
import { nodeFacts } from '../../kubernetes/objects/placement.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { boundBy, isTemporal, neededFor } from '../safety/evaluate-invariants.ts';
import type { InvariantInputs } from '../safety/gathered-facts.ts';
import { readBound } from './bound-objects.ts';
import { type QueriedWorkload, readTelemetry } from './bound-telemetry.ts';
import type { OwnedFacts } from './population.ts';
import { mapFact, type ReadPorts, readList } from './reads.ts';

const { group, version } = RECORDS;

/** What reading the invariants of a workload needs. */
export interface InvariantPorts extends ReadPorts {
  readonly analysis: Pick<Analysis, 'query'>;
  /** Missing: no workload is a quorum group. */
  readonly group?: GroupLookup;
}

/** InvariantSpecs that may gate one workload: a decision reads and evaluates all of them. */
const MAX_ENFORCED = 100;

/** A fact that no invariant needs. */
export const NOT_ASKED = unknown('no InvariantSpec needs this fact, so it was not read');

/**
 * Lists the InvariantSpecs of a namespace.
 * The watch cache is not used: one that was created a second ago must count, and proving that a watch is fresh
 * takes as many requests as listing them, and more time.
 */
const readInvariants = async (
  ports: InvariantPorts,
  namespace: string,
): Promise<Fact<readonly InvariantSpec[]>> => {
  const place = { group, version, resource: 'invariantspecs', namespace };
  const fact = await readList(ports, place);
  if (fact.kind === 'unknown') return fact;
  const invariants = fact.value.map(parseInvariantSpec);
  const unreadable = invariants.indexOf(null);
  if (unreadable >= 0) {
    const name = textAt(fact.value[unreadable], 'metadata', 'name');
    return unknown(`${fact.source}: InvariantSpec ${name} cannot be read by this version`);
  }
  return { ...fact, value: invariants.filter((each) => each !== null) };
};

/** Reads all nodes. */
export const readNodes = async (ports: ReadPorts): Promise<Fact<readonly NodeFacts[]>> =>
  mapFact(await readList(ports, { group: '', version: 'v1', resource: 'nodes' }), (items) =>
    items.map(nodeFacts),
  );

const NO_REQUEST_TELEMETRY = unknown('no telemetry reports the requests of the workload');

const failedQuery = (error: unknown) =>
  unknown(
    `the requests of the workload: ${error instanceof Error ? error.message : 'telemetry is unavailable'}`,
  );

/** Queries the recent requests of some pods: of all of them, and of all but the one that `besides` names. */
export const readRequests = async (
  { analysis, clock }: Pick<InvariantPorts, 'analysis' | 'clock'>,
  pods: Omit<QueriedWorkload, 'namespace'>,
): Promise<Fact<RequestFacts>> => {
  const { besides } = pods;
  const nowMs = clock.wallMs();
  const range = { sinceMs: nowMs - SERVED_MS, untilMs: nowMs };
  try {
    const { all, others } = await analysis.query({ kind: 'served', ...pods, ...range });
    if (all === null) return NO_REQUEST_TELEMETRY;
    const rest = others === null || besides === null ? null : { besides, served: others };
    return known({ all, others: rest }, nowMs, 'telemetry');
  } catch (error) {
    return failedQuery(error);
  }
};

/** Queries the requests of a workload by minute, with those of its pods that are gone. */
export const readRequestMinutes = async (
  { analysis, clock }: Pick<InvariantPorts, 'analysis' | 'clock'>,
  workloadUid: string,
  podUids: readonly string[],
): Promise<Fact<readonly RequestMinute[]>> => {
  const nowMs = clock.wallMs();
  try {
    const { minutes } = await analysis.query({
      kind: 'request-minutes',
      workloadUid,
      podUids,
      nowMs,
    });
    return minutes === null ? NO_REQUEST_TELEMETRY : known(minutes, nowMs, 'telemetry');
  } catch (error) {
    return failedQuery(error);
  }
};

/** What an action is about, as it is being read. */
interface Target {
  /** `null`: the whole workload. */
  readonly podUid: string | null;
  readonly workload: Promise<Fact<WorkloadFacts | null>>;
  readonly owned: Promise<Fact<readonly OwnedFacts[]>>;
}

/** Reads the enforced invariants of a workload. Without any, nothing more is read. */
export const gatherInvariantInputs = async (
  ports: InvariantPorts,
  namespace: string,
  target: Target,
): Promise<Fact<InvariantInputs>> => {
  const [all, read] = await Promise.all([readInvariants(ports, namespace), target.workload]);
  if (all.kind === 'unknown') return all;
  if (read.kind === 'unknown' && all.value.length > 0) return read;
  const workload = read.kind === 'unknown' ? null : read.value;
  const nowMs = ports.clock.wallMs();
  const specs = all.value.filter(
    (each) =>
      workload !== null &&
      each.spec.enforcement !== 'Monitor' &&
      !isTemporal(each) &&
      isAbout(each, workload) &&
      exceptionFor(each.spec, workload, nowMs) === undefined,
  );
  if (specs.length > MAX_ENFORCED) {
    return unknown(
      `${specs.length} InvariantSpecs gate the workload, and the limit is ${MAX_ENFORCED}: delete some, or set \`enforcement: Monitor\``,
    );
  }
  const needed = neededFor(specs);
  const nodes = needed.has('nodes') ? await readNodes(ports) : NOT_ASKED;
  const owned = needed.has('requests') ? await target.owned : NOT_ASKED;
  const uids = owned.kind === 'unknown' ? [] : owned.value.map(({ facts }) => facts.uid);
  const pods = { podUids: uids, besides: target.podUid, withCallers: 'ifObserved' } as const;
  const requests = owned.kind === 'unknown' ? owned : await readRequests(ports, pods);
  const bindings = boundBy(specs);
  const objects = await readBound(ports, namespace, bindings);
  const telemetry = await readTelemetry(ports, bindings, { namespace, ...pods });
  const about = workload === null ? NOT_ASKED : known(workload, nowMs, all.source);
  const standing = workload && ports.group?.(workload.ref.uid);
  return {
    ...all,
    value: {
      specs,
      nodes,
      requests,
      workload: about,
      objects,
      telemetry,
      ...(standing && { group: standing }),
    },
  };
};

/** The same for a workload and pods that come from the watch cache. */
export const gatherWatchedInvariantInputs = (
  ports: InvariantPorts,
  {
    workload,
    pods,
    podUid,
  }: {
    readonly workload: WorkloadFacts;
    readonly pods: readonly PodFacts[];
    readonly podUid: string | null;
  },
): Promise<Fact<InvariantInputs>> => {
  const watched = <T>(value: T) => Promise.resolve(known(value, ports.clock.wallMs(), 'watch'));
  const { namespace, uid: workloadUid } = workload.ref;
  const owned = watched(pods.map((facts) => ({ facts, workloadUid })));
  return gatherInvariantInputs(ports, namespace, { podUid, workload: watched(workload), owned });
};
