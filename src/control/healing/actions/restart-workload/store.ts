// SPDX-License-Identifier: Apache-2.0
/**
 * What the restart of a backend costs, and when nobody is asked for it. Only its client has a symptom, so the approver
 * may not know what the backend holds. Pure.
 */

import { isNamedMigration } from '../../../../base/domain/diagnosis/migration.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import { runsToCompletion } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../gather/reads.ts';
import type { ActionFacts, Precondition } from '../../execute/action.ts';
import { dataAtRisk, emptiedStore, holdsNoData } from '../../execute/shared/data-at-risk.ts';
import { jobReads } from '../../execute/shared/data-jobs.ts';
import { migrates } from '../../execute/shared/deploy/migration.ts';

const DATA_PATH =
  /\/(?:data|db|pgdata)\/?$|^\/(?:var\/lib|bitnami)\/(?:postgres|mysql|maria|mongo)/;
const NO_SNAPSHOTS = /--save(?:","| )(?:"|''|\\"\\")/;

const containersOf = ({ rawTarget }: ActionFacts) => listAt(rawTarget, 'spec', 'containers');

const isStore = (facts: ActionFacts): boolean => {
  if (facts.trial?.client === undefined) return false;
  if (emptiedStore(facts) !== null) return true;
  if (holdsNoData(facts.rawTarget)) return false;
  return facts.trial.suspicion === 'StuckStore' || dataAtRisk(facts) !== null;
};

const writableMounts = (facts: ActionFacts) =>
  containersOf(facts)
    .flatMap((each) => listAt(each, 'volumeMounts'))
    .filter((mount) => at(mount, 'readOnly') !== true)
    .map((mount) => ({
      path: textAt(mount, 'mountPath'),
      volume: listAt(facts.rawTarget, 'spec', 'volumes').find(
        (each) => at(each, 'name') === at(mount, 'name'),
      ),
    }));

const claimOf = (facts: ActionFacts): string | undefined =>
  writableMounts(facts)
    .map(({ volume }) => textAt(volume, 'persistentVolumeClaim', 'claimName'))
    .find(Boolean);

/** A new pod of an emptied store responds without errors, so its trial would even succeed. */
const whyDataIsLost = (facts: ActionFacts): string | null => {
  const local = writableMounts(facts).find(
    ({ path, volume }) =>
      DATA_PATH.test(path) && ['emptyDir', 'ephemeral'].some((type) => at(volume, type)),
  );
  if (local) return `its volume at ${local.path} ends with the pod`;
  if (claimOf(facts) === undefined) return 'it writes to no PersistentVolumeClaim';
  const words = JSON.stringify(
    containersOf(facts).flatMap((each) => [...listAt(each, 'command'), ...listAt(each, 'args')]),
  );
  return NO_SNAPSHOTS.test(words) && !/appendonly\W+yes/.test(words)
    ? 'it is set to save nothing to its volume'
    : null;
};

/** A migration shows in commands and init containers, which a list of pods usually leaves out. */
export const storeReads = (facts: ActionFacts): Readonly<Record<string, Place>> => {
  const { namespace } = facts.target;
  const pods = { group: '', version: 'v1', resource: 'pods', namespace, isWhole: true };
  return { ...jobReads(facts), ...(isStore(facts) && { pods }) };
};

/** A migration holds locks, and looks just like a store that is stuck. Nothing shows which store it writes to. */
const runningMigration = ({ dependencies }: ActionFacts): string | undefined =>
  listAt(dependencies, 'pods', 'items').flatMap((pod) => {
    const name = textAt(pod, 'metadata', 'name');
    const running = (specs: string, statuses: string) =>
      listAt(pod, 'spec', specs).filter((each) =>
        listAt(pod, 'status', statuses).some(
          (one) => at(one, 'name') === at(each, 'name') && at(one, 'state', 'running'),
        ),
      );
    const tasks = runsToCompletion(pod) ? running('containers', 'containerStatuses') : [];
    const isNamed = tasks.length > 0 && (isNamedMigration(name) || name.includes('restore'));
    const all = [...tasks, ...running('initContainers', 'initContainerStatuses')];
    return isNamed || all.some(migrates) ? name : [];
  })[0];

const adviceOn = (
  title: string,
  reason: Precondition['reason'],
  why: (facts: ActionFacts) => string | null | false | undefined,
  advice: string,
): Precondition => ({
  title: `For a store whose client fails: ${title}`,
  reason,
  objection: (facts) => {
    const { kind, name } = facts.workload.ref;
    const found = isStore(facts) && why(facts);
    return found ? `${kind} ${name} may be stuck, but no restart is requested: ${found}` : null;
  },
  manualStep: ({ target: { name, namespace } }) => ({
    purpose: `look for locks and stuck sessions in pod ${name}, and ${advice}`,
    command: `kubectl logs pod/${name} -n ${namespace}`,
    loses: 'nothing',
  }),
});

export const storePreconditions: readonly Precondition[] = [
  adviceOn(
    'is its data on a volume that outlasts the pod?',
    'NotConfident',
    (facts) => {
      const why = whyDataIsLost(facts);
      return why && `${why}, so its data would be lost`;
    },
    'delete that pod only if you can do without its data',
  ),
  adviceOn(
    'does it have one replica, and no `quorum` target?',
    'NotConfident',
    ({ isQuorumGroup, workload }) =>
      isQuorumGroup
        ? 'a policy watches it as a quorum group'
        : workload.desiredReplicas > 1 && 'stopping one of its replicas may cause a failover',
    'check its replication before you restart a member',
  ),
  adviceOn(
    'is the namespace free of a running migration or restore?',
    'TargetBusy',
    (facts) => {
      const pod = runningMigration(facts);
      return pod && `pod ${pod} may be migrating or restoring its data`;
    },
    'let the migration finish, or stop it yourself',
  ),
];

/** `null`: it is no backend. */
export const costOfRestart = (facts: ActionFacts): string | null => {
  if (facts.trial?.client === undefined) return null;
  if (!isStore(facts))
    return 'all its clients lose their connections, and what is only in its memory is lost';
  const graceMs =
    1_000 * Number(at(facts.rawTarget, 'spec', 'terminationGracePeriodSeconds') ?? 30);
  return `it holds data: all its clients are cut off while it stops, which may take ${humanDuration(graceMs)}, and while it starts and recovers; open transactions, writes that are not yet on PersistentVolumeClaim ${claimOf(facts)} and settings made at run time are lost`;
};
