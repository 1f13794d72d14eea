// SPDX-License-Identifier: Apache-2.0
/**
 * The restart of a backend whose client fails: what it costs, and when it is not even requested. Only the client has a
 * symptom, so an approver may not know what the backend holds. A "store" is a backend that may hold data.
 */

import { isNamedMigration } from '../../../../base/domain/diagnosis/migration.ts';
import { humanDuration } from '../../../../base/domain/text/duration.ts';
import { migrates } from '../../../../kubernetes/objects/job-facts.ts';
import { runsToCompletion } from '../../../../kubernetes/objects/pod-facts.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../gather/reads.ts';
import type { ActionFacts, Precondition } from '../../execute/action.ts';
import { dataAtRisk, holdsNoData } from '../../execute/shared/data-at-risk.ts';
import { jobReads } from '../../execute/shared/data-jobs.ts';

/**
 * A mount path at which a database keeps its data. It either ends in `/data`, `/db` or `/pgdata`, or is the directory
 * of a known database, such as `/var/lib/mysql` or `/bitnami/postgresql`.
 */
const DATA_PATH =
  /\/(?:data|db|pgdata)\/?$|^\/(?:var\/lib|bitnami)\/(?:postgres|mysql|maria|mongo)/;
/**
 * Matches the option of Redis that turns snapshots off, in a JSON list of arguments: as two arguments, `"--save",""`,
 * or within a shell command, `--save ''` or `--save \"\"`.
 */
const NO_SNAPSHOTS = /--save(?:","| )(?:"|''|\\"\\")/;

const containersOf = ({ rawTarget }: ActionFacts) => listAt(rawTarget, 'spec', 'containers');

/**
 * True if the target is a backend that may hold data. A known image decides first: a data store is one, and a proxy or
 * a cache is not. For any other image, the diagnosis or the pod's volumes decide.
 */
const isStore = (facts: ActionFacts): boolean => {
  // A trial has a `client` only if it restarts a backend.
  if (facts.trial?.client === undefined) return false;
  if (facts.target.runsStore) return true;
  if (holdsNoData(facts.rawTarget) || facts.trial.suspicion === 'StuckWorker') return false;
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

/**
 * Says why a restart would empty the store. An empty store responds without errors, so its trial would even succeed.
 */
const whyDataIsLost = (facts: ActionFacts): string | null => {
  const ephemeralMount = writableMounts(facts).find(
    ({ path, volume }) =>
      DATA_PATH.test(path) && ['emptyDir', 'ephemeral'].some((type) => at(volume, type)),
  );
  if (ephemeralMount) return `its volume at ${ephemeralMount.path} ends with the pod`;
  if (claimOf(facts) === undefined) return 'it writes to no PersistentVolumeClaim';
  const commandLine = JSON.stringify(
    containersOf(facts).flatMap((each) => [...listAt(each, 'command'), ...listAt(each, 'args')]),
  );
  // Without snapshots, Redis still keeps its data if it has `--appendonly yes`.
  return NO_SNAPSHOTS.test(commandLine) && !/appendonly\W+yes/.test(commandLine)
    ? 'it is set to save nothing to its volume'
    : null;
};

/**
 * For a store, pods are read whole: a migration shows in commands and init containers, which a list usually leaves
 * out.
 */
export const storeReads = (facts: ActionFacts): Readonly<Record<string, Place>> => {
  const { namespace } = facts.target;
  const pods = { group: '', version: 'v1', resource: 'pods', namespace, isWhole: true };
  return { ...jobReads(facts), ...(isStore(facts) && { pods }) };
};

const runningContainers = (pod: unknown, specList: string, statusList: string) =>
  listAt(pod, 'spec', specList).filter((container) =>
    listAt(pod, 'status', statusList).some(
      (status) => at(status, 'name') === at(container, 'name') && at(status, 'state', 'running'),
    ),
  );

const nameOf = (pod: unknown): string => textAt(pod, 'metadata', 'name');

/**
 * True if a pod is running a migration or a restore now, judged by the pod's name or by its containers. Only containers
 * that are meant to end count: those of a pod that runs to completion, and init containers.
 */
const runsMigration = (pod: unknown): boolean => {
  const name = nameOf(pod);
  const taskContainers = runsToCompletion(pod)
    ? runningContainers(pod, 'containers', 'containerStatuses')
    : [];
  if (taskContainers.length > 0 && (isNamedMigration(name) || name.includes('restore')))
    return true;
  const initContainers = runningContainers(pod, 'initContainers', 'initContainerStatuses');
  return [...taskContainers, ...initContainers].some(migrates);
};

/**
 * Names a pod of the namespace that runs a migration. Its locks make a store look stuck, and nothing shows which store
 * it writes to.
 */
const migratingPod = ({ dependencies }: ActionFacts): string | undefined =>
  listAt(dependencies, 'pods', 'items').filter(runsMigration).map(nameOf)[0];

interface StoreCheck extends Pick<Precondition, 'title' | 'reason'> {
  /** Says why the store must not be restarted, if so. */
  problem(facts: ActionFacts): string | null;
  /** What the user should do instead. */
  readonly advice: string;
}

const forStore = ({ title, reason, problem, advice }: StoreCheck): Precondition => ({
  title: `For a store whose client fails: ${title}`,
  reason,
  objection: (facts) => {
    const { kind, name } = facts.workload.ref;
    const why = isStore(facts) ? problem(facts) : null;
    return why ? `${kind} ${name} may be stuck, but no restart is requested: ${why}` : null;
  },
  manualStep: ({ target: { name, namespace } }) => ({
    purpose: `look for locks and stuck sessions in pod ${name}, and ${advice}`,
    command: `kubectl logs pod/${name} -n ${namespace}`,
    loses: 'nothing',
  }),
});

export const storePreconditions: readonly Precondition[] = [
  forStore({
    title: 'is its data on a volume that outlasts the pod?',
    reason: 'NotConfident',
    problem: (facts) => {
      const why = whyDataIsLost(facts);
      return why && `${why}, so its data would be lost`;
    },
    advice: 'delete that pod only if you can do without its data',
  }),
  forStore({
    title: 'does it have one replica, and no `quorum` target?',
    reason: 'NotConfident',
    problem: ({ isQuorumGroup, workload }) => {
      if (isQuorumGroup) return 'a policy watches it as a quorum group';
      return workload.desiredReplicas > 1
        ? 'stopping one of its replicas may cause a failover'
        : null;
    },
    advice: 'check its replication before you restart a member',
  }),
  forStore({
    title: 'is the namespace free of a running migration or restore?',
    reason: 'TargetBusy',
    problem: (facts) => {
      const pod = migratingPod(facts);
      return pod ? `pod ${pod} may be migrating or restoring its data` : null;
    },
    advice: 'let the migration finish, or stop it yourself',
  }),
];

/** Tells an approver what the restart of a backend or a worker costs; `null` if the target is neither. */
export const costOfRestart = (facts: ActionFacts): string | null => {
  if (facts.trial?.suspicion === 'StuckWorker')
    return 'a job that it is running is cut off, and may be lost or delivered again';
  if (facts.trial?.client === undefined) return null;
  if (!isStore(facts))
    return 'all its clients lose their connections, and what is only in its memory is lost';
  const graceMs =
    1_000 * Number(at(facts.rawTarget, 'spec', 'terminationGracePeriodSeconds') ?? 30);
  return `it holds data: all its clients are cut off while it stops, which may take ${humanDuration(graceMs)}, and while it starts and recovers; open transactions, writes that are not yet on PersistentVolumeClaim ${claimOf(facts)} and settings made at run time are lost`;
};
