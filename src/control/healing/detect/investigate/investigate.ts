// SPDX-License-Identifier: Apache-2.0
/**
 * Collects clues about why a workload fails: new errors in its logs, failing probes, CPU use, and the state of its
 * backends. It examines the workload, then its backends, then theirs, and then its workers.
 *
 * The operator calls it through the `Investigator`, and `homeostat scan` calls it directly. They differ only in
 * their `Reader`.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type {
  Checked,
  DependencyClue,
  ErrorClue,
  Investigation,
} from '../../../../base/domain/diagnosis/clue.ts';
import type { Consumer } from '../../../../kubernetes/cache/changes/reach.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { cpuClues } from './cpu-use.ts';
import {
  dependenciesOf,
  type Inquiry,
  outsideCluesOf,
  withCalledName,
  withPeers,
  withProtocols,
  withServer,
} from './dependencies.ts';
import { fullClaim } from './full-claim.ts';
import { baselinesIn, LAG_MS, newErrors, newResponses } from './new-errors.ts';
import { logsOf, podsToRead, type RunLog } from './pod-logs.ts';
import { probeClues } from './probes.ts';
import { checkedOf, isRead } from './reader.ts';
import { examineWorkers } from './workers/workers.ts';

/**
 * How many workloads, and pods of each, are read: for the failing workload, its backends, and their backends. `hop` is
 * the distance of the backends that a level finds; the last level looks for none.
 */
const LEVELS = [
  { workloads: 1, pods: 5, hop: 1 },
  { workloads: 4, pods: 2, hop: 2 },
  { workloads: 2, pods: 2, hop: undefined },
] as const;
/** CPU use is checked for more pods than logs are, because metrics cost no request to the API server. */
const MEASURED_PODS = 16;

/**
 * What pods logged before the fault, by the uid of their workload. The caller keeps it, because a restart deletes the
 * logs.
 */
export type Baselines = Map<string, readonly RunLog[]>;

/** Finds the full claim behind a workload's "no space left" errors; at most one. */
const fullClaimsOf = (
  { reader, peers }: Inquiry,
  subject: Consumer,
  errors: readonly ErrorClue[],
) =>
  errors
    .filter(({ classes }) => classes.includes('NoSpace'))
    .flatMap((error) => {
      const settings = error.pods[0] ? reader.settingsOf(error.pods[0]) : 'Failed';
      return isRead(settings) ? fullClaim(error, settings.mounts, peers.isStore(subject)) : [];
    })
    .slice(0, 1);

const mayHaveProbeEvents = ({ facts, ports }: ObservedPod): boolean =>
  !facts.ready ||
  (ports?.probed ?? []).length > 0 ||
  facts.containers.some(({ restartCount }) => restartCount > 0);

/** Collects the clues about one workload, and updates its entry in `baselinesByWorkload`. */
const examine = (
  inquiry: Inquiry,
  subject: Consumer,
  level: (typeof LEVELS)[number],
  baselinesByWorkload: Baselines,
) => {
  const { reader, peers, onsetMs } = inquiry;
  const workload = subject.workload.ref;
  // Compare the logs with what was logged before the fault.
  const pods = podsToRead(subject.pods, level.pods);
  const sinceMs = onsetMs - LAG_MS;
  const knownBaselines = baselinesIn(baselinesByWorkload.get(workload.uid) ?? [], sinceMs);
  const logReads = pods.map((each) => logsOf(reader, each, sinceMs, knownBaselines));
  const logs = logReads.flatMap((each) => (isRead(each) ? each : []));
  const baselines = baselinesIn([...logs, ...knownBaselines], sinceMs);
  baselinesByWorkload.set(workload.uid, baselines);
  const compared = { workload, logs, baselines, sinceMs, onsetMs };
  const logged = newErrors(compared).map((each) => withPeers(each, subject));
  const errors = logged.map((each) => withProtocols(withCalledName(each, peers), peers, subject));
  // Read CPU use and the Events of probes, and find the backends.
  const measured = podsToRead(subject.pods, MEASURED_PODS);
  const cpu = reader.cpuOf(
    measured.map(({ facts }) => facts),
    sinceMs,
  );
  const probed = pods
    .filter(mayHaveProbeEvents)
    .map((pod) => ({ pod, read: reader.eventsOf(pod.facts) }));
  const events = probed.map(({ pod, read }) => ({ pod, events: isRead(read) ? read : [] }));
  const backends = level.hop ? dependenciesOf(inquiry, subject, errors, level.hop) : [];
  const eventReads = probed.map(({ read }) => read);
  const checked: Checked[] = [];
  if (logReads.length > 0) checked.push({ workload, what: 'Logs', ...checkedOf(logReads) });
  if (eventReads.length > 0) checked.push({ workload, what: 'Events', ...checkedOf(eventReads) });
  return {
    backends,
    checked,
    errors: errors.map((each) => withServer(each, peers, backends)),
    others: [
      ...probeClues(workload, events, sinceMs),
      ...newResponses(compared),
      ...(level.hop ? outsideCluesOf(inquiry, subject) : []),
      ...cpuClues(workload, measured, isRead(cpu) ? cpu : [], sinceMs),
    ],
    claims: fullClaimsOf(inquiry, subject, errors),
  };
};

/** Examines a workload and its backends, level by level, and each of them once. It updates `baselines`. */
export const investigate = (
  inquiry: Inquiry,
  workload: WorkloadRef,
  baselines: Baselines = new Map(),
): Omit<Investigation, 'isPending'> => {
  const examined = new Map<string, ReturnType<typeof examine>>();
  let nextUids = [workload.uid];
  for (const level of LEVELS) {
    const uids = [...new Set(nextUids)]
      .filter((uid) => !examined.has(uid))
      .slice(0, level.workloads);
    nextUids = [];
    for (const subject of uids.flatMap((uid) => inquiry.peers.find(uid) ?? [])) {
      const result = examine(inquiry, subject, level, baselines);
      examined.set(subject.workload.ref.uid, result);
      nextUids.push(...result.backends.flatMap(({ server }) => server?.uid ?? []));
    }
  }
  const logsNoSpace = ({ server }: DependencyClue): boolean => {
    const errors = examined.get(server?.uid ?? '')?.errors ?? [];
    return errors.some(({ classes }) => classes.includes('NoSpace'));
  };
  const results = [...examined.values()];
  const clues = results.flatMap((result) => {
    // The failing workload is no backend of its own backends, even if they call it.
    const backends = result.backends.filter(({ server }) => server?.uid !== workload.uid);
    // A client may only repeat the error of its full database. Its own claim then counts only if the error has its path.
    const claims = result.claims.filter(
      ({ match }) => match === 'Path' || !backends.some(logsNoSpace),
    );
    return [...result.errors, ...result.others, ...claims, ...backends];
  });
  const subject = inquiry.peers.find(workload.uid);
  const workers = subject ? examineWorkers(inquiry, subject) : [];
  return {
    clues: [...clues, ...workers.map(({ clue }) => clue)],
    checked: [
      ...results,
      ...workers.filter(({ clue }) => !examined.has(clue.workload.uid)),
    ].flatMap(({ checked }) => checked),
  };
};
