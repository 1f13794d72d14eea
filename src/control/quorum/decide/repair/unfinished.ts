// SPDX-License-Identifier: Apache-2.0
/**
 * A repair that Homeostat will not continue by itself, and the commands that finish it by hand. They are derived from
 * the QuorumGroup alone, so they can be printed when policy and operator are gone.
 */
import type { Repair } from '../../../../api/repair.ts';
import type { Unfinished } from '../../../../base/domain/actions/unfinished.ts';
import { FORCE, joinMapOf } from '../../../../base/domain/cluster/repair-site.ts';
import type { Why } from '../../../../base/domain/reasons/controllers.ts';

/** A policy that may be the one of the group is invalid. The repair continues when it is corrected. */
export const POLICY_INVALID = 'PolicyInvalid';
/** No policy selects the group any more, or its policy no longer has the action. */
export const NOT_ALLOWED = 'NotAllowed';
/** Somebody deleted the QuorumGroup while the repair ran. */
export const RECORD_DELETED = 'RecordDeleted';
/** The operator was uninstalled while the repair ran. A new installation continues it. */
export const UNINSTALLED = 'Uninstalled';

const STOPS = [POLICY_INVALID, NOT_ALLOWED, RECORD_DELETED, UNINSTALLED, 'Paused'];

/** The StatefulSet, and its QuorumGroup. */
interface Place {
  readonly namespace: string;
  readonly name: string;
}

/** Returns whether a repair waits for a user, and not for the group: only then may its steps be taken by hand. */
export const isStopReason = (reason: string | undefined): boolean => STOPS.includes(reason ?? '');

const hasBegun = ({ done, sentAt }: Repair): boolean => done > 0 || sentAt !== undefined;

/** Returns whether a repair still runs, or was cancelled halfway for another reason than that the group healed. */
export const isUnfinished = (repair: Repair | undefined): repair is Repair =>
  repair?.state === 'Running' ||
  (repair?.state === 'Cancelled' && isStopReason(repair.reason) && hasBegun(repair));

/** Records why a repair does not continue, and where to find the rest of it. */
export const stopped = (repair: Repair, { reason, message }: Why, place: Place): Repair => {
  const rest = `; ${repair.done} of ${repair.steps.length} steps are done, and \`kubectl homeostat quorum ${place.name} -n ${place.namespace}\` prints the commands that finish it by hand`;
  const hint = hasBegun(repair) ? rest : '';
  return { ...repair, reason, message: message.slice(0, 1024 - hint.length) + hint };
};

/** The entries of `ETCD_INITIAL_CLUSTER` for some members. */
const initialClusterOf = ({ members }: Repair, peers: readonly string[]): string =>
  members
    .filter(({ name }) => peers.includes(name))
    .flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`))
    .join();

/** Peer URLs and IDs are reported by members, so they must not reach a shell unquoted. */
const quoted = (text: string): string =>
  /^[-\w.:/,=]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;

/** Returns the commands of one step. `etcdctl` must be pointed at a member that serves. */
export const commandsOfStep = (
  repair: Repair,
  { deed, member, peers = [] }: Repair['steps'][number],
  { namespace, name: set }: Place,
): readonly string[] => {
  const {
    id = '',
    peerUrls = [],
    claimUids = [],
  } = repair.members.find(({ name }) => name === member) ?? {};
  const pod = `pod ${quoted(member)} -n ${namespace}`;
  switch (deed) {
    case 'Remove':
      return [`etcdctl member remove ${quoted(id)}`];
    case 'AddLearner':
      return [
        `etcdctl member add ${quoted(member)} --learner --peer-urls=${quoted(peerUrls.join())}`,
      ];
    case 'Announce': {
      const data = {
        ETCD_INITIAL_CLUSTER: initialClusterOf(repair, peers),
        ETCD_INITIAL_CLUSTER_STATE: 'existing',
      };
      return [
        `kubectl patch configmap ${joinMapOf(set)} -n ${namespace} -p ${quoted(JSON.stringify({ data }))}`,
      ];
    }
    // By uid: the new claim has the name of the old one.
    case 'DeleteClaims':
      return claimUids.map(
        (uid) =>
          `kubectl get pvc -n ${namespace} -o ${quoted(`jsonpath={.items[?(@.metadata.uid=="${uid}")].metadata.name}`)} | xargs -r kubectl delete pvc -n ${namespace} --wait=false`,
      );
    case 'DeletePod':
    case 'Unforce':
      return [`kubectl delete ${pod}`];
    case 'Force':
      return [
        `kubectl annotate ${pod} --overwrite ${FORCE}=true`,
        `kubectl get ${pod} -o 'jsonpath={range .status.containerStatuses[*]}{.name}={.imageID}{"\\n"}{end}' | sed 's|docker-pullable://||; s|@|:forced@|' | xargs kubectl set image ${pod}`,
      ];
    case 'Promote':
      return [
        `etcdctl member promote "$(etcdctl member list | grep -F ${quoted(`, ${peerUrls[0]}`)} | cut -d, -f1)"`,
      ];
  }
};

/** Describes a repair with the commands of the steps that are not known to be done. */
export const unfinishedRepair = (repair: Repair, place: Place): Unfinished => ({
  problem: `${repair.action} of StatefulSet ${place.namespace}/${place.name} stopped after ${repair.done} of ${repair.steps.length} steps. If it is still needed, let each command take effect before the next`,
  commands: repair.steps.slice(repair.done).flatMap((step) => commandsOfStep(repair, step, place)),
});

/** Describes a pod that a recovery left in forced mode, with the command that ends that. */
export const forcedPodReport = ({ namespace, name }: Place): Unfinished => ({
  problem: `pod ${namespace}/${name} has the annotation ${FORCE} from an unfinished recovery: whenever its etcd restarts, it drops all other members`,
  commands: [`kubectl delete pod ${name} -n ${namespace}`],
});
