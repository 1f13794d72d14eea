// SPDX-License-Identifier: Apache-2.0
/** Puts together what everybody did to a workload. Pure: the same facts give the same story. */

import { incidentDiagnosisSchema } from '../../api/incident-diagnosis.ts';
import { verdictName } from '../../api/release-verdict.ts';
import { changeText } from '../../api/replica-hold.ts';
import { workloadKind } from '../../base/domain/cluster/workload-kinds.ts';
import { beforeAndAfter, releaseName } from '../../base/domain/diagnosis/release.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { checkLines } from '../../control/incidents/text/diagnosis.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { messageOf } from '../../kubernetes/objects/message.ts';
import { podFacts } from '../../kubernetes/objects/pod-facts.ts';
import { at, countAt, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Lane } from '../model/workload.ts';
import type { Activity, WhyFacts } from './activity.ts';
import { recordedChanges } from './changes.ts';
import { endings } from './endings.ts';
import { approvals, ownActivities } from './own-activities.ts';
import { rollouts } from './rollouts.ts';
import { runs, runsNow } from './runs.ts';
import { scalings } from './scalings.ts';

/** An activity, or several in a row that are the same one. */
export interface ActivityRow extends Activity {
  readonly lane: Lane;
  /** Name of the Incident that it belongs to; empty: none. */
  readonly incident: string;
  readonly times: number;
  /** When the first of them was. */
  readonly sinceMs: UnixMs;
}

/** What became of a workload, and how it is. */
export interface Story {
  /** How it is now, and what holds that so; in sentences. */
  readonly now: readonly string[];
  /** Newest first. */
  readonly activities: readonly ActivityRow[];
}

const joined = (
  activities: readonly (Activity & Pick<ActivityRow, 'lane' | 'incident'>)[],
): readonly ActivityRow[] => {
  const rows: ActivityRow[] = [];
  for (const activity of activities) {
    const last = rows.at(-1);
    const times = activity.times ?? 1;
    const isSame =
      activity.series !== undefined &&
      last?.series === activity.series &&
      last.who === activity.who;
    if (last !== undefined && isSame) {
      rows[rows.length - 1] = { ...last, times: last.times + times, sinceMs: activity.atMs };
    } else {
      rows.push({ ...activity, times, sinceMs: activity.atMs });
    }
  }
  return rows;
};

const conditionText = (condition: unknown): string =>
  `${textAt(condition, 'type')} is ${textAt(condition, 'status')}: ${messageOf(condition) || textAt(condition, 'reason')}`;

/** An autoscaler that cannot scale, or may not scale as far as it wants. */
const autoscalerNow = (hpa: KubeObject): string => {
  const conditions = listAt(hpa, 'status', 'conditions').filter((each) => {
    const isLimit = textAt(each, 'type') === 'ScalingLimited';
    return textAt(each, 'status') === (isLimit ? 'True' : 'False');
  });
  const least = countAt(hpa, 1, 'spec', 'minReplicas');
  const most = countAt(hpa, 0, 'spec', 'maxReplicas');
  const wanted = countAt(hpa, 0, 'status', 'desiredReplicas');
  const why = conditions.map(conditionText).join('; ');
  return `HPA ${hpa.metadata.name} wants ${wanted} replicas, of ${least} to ${most}${why === '' ? '' : `; ${why}`}`;
};

const verticalNow = (vpa: KubeObject): string =>
  `VPA ${vpa.metadata.name} sets the resources of new pods (${textAt(vpa, 'spec', 'updatePolicy', 'updateMode') || 'Recreate'})`;

const replicasNow = ({ workload, kind, pods }: WhyFacts): string => {
  const { counts } = workloadKind(kind) ?? {};
  if (counts === undefined || !('spec' in workload))
    return `${pods.filter((each) => podFacts(each)?.ready).length} of ${pods.length} pods are ready`;
  const [ready, wanted] = [
    countAt(workload, 0, ...counts.ready),
    countAt(workload, 1, ...counts.desired),
  ];
  return `${ready} of ${wanted} replicas are ready`;
};

const incidentsBySource = ({ actions, incidents }: WhyFacts): ReadonlyMap<string, string> =>
  new Map([
    ...incidents.map(({ metadata: { name } }) => [`incident/${name}`, name] as const),
    ...actions.map(
      (each) =>
        [
          `healingaction/${each.metadata.name}`,
          textAt(each, 'spec', 'incidentRef', 'name'),
        ] as const,
    ),
  ]);

/** Lists each change that was made, advised or simulated. */
export const holdActivities = ({ holds }: Pick<WhyFacts, 'holds'>): readonly Activity[] =>
  holds.flatMap(({ metadata, status }) =>
    (status?.changes ?? []).map(
      (change): Activity => ({
        atMs: Date.parse(change.time),
        who: 'homeostat',
        did: changeText(change, status?.owner ?? ''),
        because: change.because,
        mark: 'plain',
        see: `replicahold/${metadata.name}`,
      }),
    ),
  );

/** Describes what decides now, and what each step asks for. */
export const holdsNow = ({ holds }: Pick<WhyFacts, 'holds'>): readonly string[] =>
  holds.flatMap(({ spec, status }) => {
    if (status === undefined) return [];
    const { phase, wanted, message, demand, asked, surge } = status;
    const does = {
      Watching: 'needs no change',
      Holding: `holds ${wanted} replicas`,
      Advising: `recommends ${wanted} replicas`,
      Simulating: `would hold ${wanted} replicas`,
      AwaitingApproval: 'is waiting for approval',
      Blocked: 'does not scale',
    }[phase];
    const decided = `Policy ${spec.policyRef.name} ${does}: ${message}`;
    if (demand === undefined || asked === undefined) return [decided];
    return [
      decided,
      `Requests per second from ${demand.source}: ${demand.present} now (${asked.present} replicas), ${demand.expected} expected within ${demand.horizonSeconds}s (${asked.expected}), upper bound ${demand.upper} (${asked.upper})`,
      ...(surge === undefined ? [] : [`Surge: ${surge.message}`]),
    ];
  });

const SHOWN = {
  Pending: { mark: 'plain', did: 'is comparing' },
  Inconclusive: { mark: 'plain', did: 'reached no verdict on' },
  Good: { mark: 'good', did: 'found no regression in' },
  Bad: { mark: 'bad', did: 'found a bad release,' },
} as const;

/** With these, there was nothing to compare, which is no sign of a fault. */
const NOT_COMPARED: readonly string[] = ['NoBaseline', 'NotEnoughTraffic', 'Superseded'];

/** Lists the verdict on each release, with errors and latency before and after. */
const verdicts = ({ releases, kind, workload }: WhyFacts): readonly Activity[] =>
  releases
    .filter(({ reason }) => reason !== 'NotObserved')
    .map((release) => {
      const { mark, did } = SHOWN[release.verdict];
      return {
        atMs: Date.parse(release.updatedAt),
        who: 'homeostat',
        did: [`${did} ${releaseName(release)}`, beforeAndAfter(release)].filter(Boolean).join(': '),
        because: release.verdict === 'Good' ? '' : release.message,
        mark,
        isMinor:
          release.verdict === 'Inconclusive' &&
          NOT_COMPARED.includes(release.reason) &&
          !release.worse,
        see: `releaseverdict/${verdictName({ kind, name: workload.metadata.name })}`,
      };
    });

/** A rule acts without a cause, so that none was found does not explain it. */
const checksOf = (incident: KubeObject, actions: readonly KubeObject[]): readonly string[] => {
  const { check, restart } =
    incidentDiagnosisSchema.safeParse(at(incident, 'status', 'diagnosis')).data ?? {};
  const ruled = actions.find(
    (each) =>
      at(each, 'spec', 'rule') !== undefined &&
      textAt(each, 'spec', 'incidentRef', 'name') === incident.metadata.name,
  );
  if (ruled === undefined) return checkLines({ check, restart });
  const [step, policy] = ['step', 'policyRef'].map((each) => textAt(ruled, 'spec', each, 'name'));
  return [
    `The action follows the rule ${step} of policy ${policy}, which needs no known cause`,
    ...(check === 'NotKnown' ? [] : checkLines({ check })),
  ];
};

const checksNow = ({ incidents, actions }: WhyFacts): readonly string[] =>
  incidents
    .filter((each) => textAt(each, 'status', 'state') !== 'Resolved')
    .flatMap((each) =>
      checksOf(each, actions).map((line) => `Incident ${each.metadata.name}: ${line}`),
    );

/** Builds the story of a workload. */
export const storyOf = (facts: WhyFacts): Story => {
  const { autoscalers, verticalAutoscalers } = facts;
  const incidents = incidentsBySource(facts);
  const placed = (lane: Lane, activity: Activity) => ({
    ...activity,
    lane,
    incident: incidents.get(activity.see) ?? '',
  });
  const workload = `${facts.kind.toLowerCase()}/${facts.workload.metadata.name}`;
  const activities = [
    ...[...ownActivities(facts), ...holdActivities(facts), ...verdicts(facts)].map((activity) =>
      placed('homeostat', activity),
    ),
    ...scalings(facts).map((activity) =>
      placed(activity.see === workload ? 'users' : 'autoscalers', activity),
    ),
    ...endings(facts).map((activity) =>
      placed(activity.who === 'VPA' ? 'autoscalers' : 'kubelet', activity),
    ),
    ...[...approvals(facts), ...recordedChanges(facts)].map((activity) =>
      placed('users', activity),
    ),
    ...[...rollouts(facts), ...runs(facts)].map((activity) => placed('rollouts', activity)),
  ];
  return {
    now: [
      facts.jobs ? runsNow(facts) : replicasNow(facts),
      ...facts.pauses.map((by) => `Homeostat starts no new actions here: paused (${by})`),
      ...checksNow(facts),
      ...holdsNow(facts),
      ...autoscalers.map(autoscalerNow),
      ...verticalAutoscalers
        .filter((vpa) => textAt(vpa, 'spec', 'updatePolicy', 'updateMode') !== 'Off')
        .map(verticalNow),
    ],
    activities: joined(activities.toSorted((a, b) => b.atMs - a.atMs)),
  };
};
