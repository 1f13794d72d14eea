// SPDX-License-Identifier: Apache-2.0
/** Examines a failing workload, its backends, and theirs. The operator and `scan` differ only in how they read. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type {
  Checked,
  DependencyClue,
  ErrorClue,
  Investigation,
} from '../../../../base/domain/diagnosis/clue.ts';
import type { Consumer } from '../../../../kubernetes/cache/changes/reach.ts';
import { cpuClues } from './cpu-use.ts';
import { crashLineClues } from './crash-line.ts';
import { dependenciesOf, type Inquiry, withServer } from './dependencies.ts';
import { fullClaim } from './full-claim.ts';
import { baselinesIn, newErrors, newResponses } from './new-errors.ts';
import { logsOf, podsToRead, type RunLog } from './pod-logs.ts';
import { probeClues } from './probes.ts';
import { checkedOf, isRead } from './reader.ts';

/** Metrics show a fault up to two scrapes after the first error. */
const LAG_MS = 60_000;
/** How much is read at each distance from the failing workload. */
const LEVELS = [
  { workloads: 1, pods: 5, hop: 1 },
  { workloads: 4, pods: 2, hop: 2 },
  { workloads: 2, pods: 2, hop: undefined },
] as const;
/** Metrics cost no request. */
const MEASURED_PODS = 16;

/** What pods logged before the fault, by the uid of their workload. It outlasts a restart, which deletes the logs. */
export type Baselines = Map<string, readonly RunLog[]>;

const claimsOf = ({ reader, peers }: Inquiry, subject: Consumer, errors: readonly ErrorClue[]) =>
  errors
    .filter(({ classes }) => classes.includes('NoSpace'))
    .flatMap((error) => {
      const settings = error.pods[0] ? reader.settingsOf(error.pods[0]) : 'Failed';
      return isRead(settings) ? fullClaim(error, settings.mounts, peers.isStore(subject)) : [];
    })
    .slice(0, 1);

const examine = (
  inquiry: Inquiry,
  subject: Consumer,
  level: (typeof LEVELS)[number],
  kept: Baselines,
) => {
  const [{ reader, peers, onsetMs }, workload] = [inquiry, subject.workload.ref];
  const [pods, sinceMs] = [podsToRead(subject.pods, level.pods), onsetMs - LAG_MS];
  const known = baselinesIn(kept.get(workload.uid) ?? [], sinceMs);
  const reads = pods.map((each) => logsOf(reader, each, sinceMs, known));
  const logs = reads.flatMap((each) => (isRead(each) ? each : []));
  const baselines = baselinesIn([...logs, ...known], sinceMs);
  kept.set(workload.uid, baselines);
  const compared = { workload, logs, baselines, sinceMs, onsetMs };
  const errors = reads.includes('Disabled')
    ? crashLineClues(inquiry, subject, sinceMs)
    : newErrors(compared);
  const measured = podsToRead(subject.pods, MEASURED_PODS);
  const cpu = reader.cpuOf(
    measured.map(({ facts }) => facts),
    sinceMs,
  );
  const probed = pods
    .filter(
      ({ facts, ports }) =>
        !facts.ready ||
        ports?.probed.length ||
        facts.containers.some(({ restartCount }) => restartCount > 0),
    )
    .map((pod) => ({ pod, read: reader.eventsOf(pod.facts) }));
  const events = probed.map(({ pod, read }) => ({ pod, events: isRead(read) ? read : [] }));
  const backends = level.hop ? dependenciesOf(inquiry, subject, errors, level.hop) : [];
  const checked = (
    [
      ['Logs', reads],
      ['Events', probed.map(({ read }) => read)],
    ] as const
  ).flatMap(([what, all]): readonly Checked[] =>
    all.length > 0 ? [{ workload, what, ...checkedOf(all) }] : [],
  );
  return {
    backends,
    checked,
    errors: errors.map((each) => withServer(each, peers, backends)),
    others: [
      ...probeClues(workload, events, sinceMs),
      ...newResponses(compared),
      ...cpuClues(workload, measured, isRead(cpu) ? cpu : [], sinceMs),
    ],
    claims: claimsOf(inquiry, subject, errors),
  };
};

export const investigate = (
  inquiry: Inquiry,
  workload: WorkloadRef,
  baselines: Baselines = new Map(),
): Omit<Investigation, 'isPending'> => {
  const found = new Map<string, ReturnType<typeof examine>>();
  let next = [workload.uid];
  for (const level of LEVELS) {
    const due = [...new Set(next)].filter((uid) => !found.has(uid)).slice(0, level.workloads);
    next = [];
    for (const subject of due.flatMap((uid) => inquiry.peers.find(uid) ?? [])) {
      const own = examine(inquiry, subject, level, baselines);
      found.set(subject.workload.ref.uid, own);
      next.push(...own.backends.flatMap(({ server }) => server?.uid ?? []));
    }
  }
  // A client repeats the error of its database, and its own claim is fine.
  const mayBeFull = ({ server }: DependencyClue): boolean =>
    found.get(server?.uid ?? '')?.errors.some(({ classes }) => classes.includes('NoSpace')) ===
    true;
  const clues = [...found.values()].flatMap(({ errors, others, claims, backends: all }) => {
    const backends = all.filter(({ server }) => server?.uid !== workload.uid);
    const own = claims.filter(({ match }) => match === 'Path' || !backends.some(mayBeFull));
    return [...errors, ...others, ...own, ...backends];
  });
  return { clues, checked: [...found.values()].flatMap(({ checked }) => checked) };
};
