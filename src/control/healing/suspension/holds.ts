// SPDX-License-Identifier: Apache-2.0
/**
 * Finds holds by the labels and annotations on the suspended objects, which works even if their HealingAction was
 * deleted. Also ends all holds at uninstall. A hold is one HealingAction's share in a suspension.
 */
import type { HealingAction } from '../../../api/healing-action.ts';
import { LABELLED_KINDS } from '../../../api/suspension.ts';
import { SUSPENDED_BY } from '../../../base/domain/cluster/marks.ts';
import { isSuspendable } from '../../../base/domain/cluster/workload-kinds.ts';
import type { Log } from '../../../base/instrumentation/log.ts';
import { isSuspending, RECORDS } from '../../../kubernetes/objects/healing-action.ts';
import { parseHealingAction } from '../../../kubernetes/objects/parse-kinds.ts';
import { listAt } from '../../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readIfPermitted, readList, readObject } from '../../gather/reads.ts';
import { isAmong } from '../../gitops/application.ts';
import {
  collectionFor,
  type Hold,
  holdOf,
  holdsOn,
  partsOf,
  placeOf,
  suspendedText,
} from '../../gitops/suspension.ts';
import { recordSuspension, resume, resumeFailure } from './resume.ts';

/** The part of the cluster that one installation is responsible for. */
export interface SuspensionScope {
  /** Applications as `NAMESPACE/NAME`. */
  readonly argocdSuspendable?: readonly string[];
  /** Empty or missing: all. */
  readonly watchNamespaces?: readonly string[];
}

/** Holds, and what could not be read. */
interface FoundHolds {
  readonly holds: readonly Hold[];
  readonly unread: readonly string[];
}

/** Reads the holds on the listed Applications, except those of another installation's namespaces. */
export const readApplicationHolds = async (
  ports: ReadPorts,
  { argocdSuspendable = [], watchNamespaces = [] }: SuspensionScope,
): Promise<FoundHolds> => {
  const holds: Hold[] = [];
  const unread: string[] = [];
  // An entry with a wildcard in its name, such as `argocd/shop-*`, becomes just `argocd`. All Applications of that
  // namespace are then listed, and `isOwn` below drops those that do not match.
  const places = new Set(argocdSuspendable.map((each) => each.replace(/\/.*\*.*/, '')));
  for (const place of places) {
    const [namespace = '', name] = place.split('/');
    const isCoveredByList = name !== undefined && places.has(namespace);
    if (isCoveredByList) continue;
    const read = await readIfPermitted(ports, {
      ...collectionFor('Application'),
      namespace,
      ...(name && { name }),
    });
    if (read.kind === 'unknown') {
      unread.push(read.missing);
      continue;
    }
    const applications = name ? [read.value] : listAt(read.value, 'items');
    holds.push(...applications.flatMap((each) => holdsOn('Application', each)));
  }
  const isOwn = ({ action, object }: Hold): boolean =>
    isAmong(argocdSuspendable, object) &&
    (watchNamespaces.length === 0 || watchNamespaces.includes(action.namespace));
  return { holds: holds.filter(isOwn), unread };
};

type Ports = ReadPorts & { readonly log: Log };

/**
 * Ends one hold at uninstall, and records that in its HealingAction if it has one. Returns a message for the user if
 * that fails, and otherwise an empty list.
 */
const endHold = async (ports: Ports, hold: Hold, record?: HealingAction): Promise<string[]> => {
  const suspended = suspendedText(hold);
  const status = {
    reason: 'Uninstalled',
    message: `${suspended} is resumed: the operator was uninstalled`,
  } as const;
  // The suspension must end even if its HealingAction cannot be written.
  const announced =
    record && (await recordSuspension(ports, record, { ...status, state: 'Resuming' }));
  for (const part of partsOf(hold)) {
    const read = await readObject(ports, placeOf(part.object));
    if (read.kind === 'unknown') return [resumeFailure(hold, read.missing)];
    const reply = await resume(ports, part, read.value);
    if (reply.kind !== 'ok') return [resumeFailure(hold, reply.message)];
  }
  ports.log.warn('reconciliation was resumed, and deploys whatever Git has', { entity: suspended });
  if (announced) await recordSuspension(ports, announced, { ...status, state: 'Resumed' });
  return [];
};

/** Ends every suspension once, whatever Git has: nothing would end it later. Returns messages about what failed. */
export const releaseSuspensions = async (
  ports: Ports,
  scope: SuspensionScope,
): Promise<readonly string[]> => {
  const failures: string[] = [];
  const reply = await ports.cluster.send({ verb: 'list', ...RECORDS });
  const items = reply.kind === 'ok' ? listAt(reply.body, 'items') : [];
  for (const record of items.map(parseHealingAction)) {
    if (record?.spec.suspension !== undefined && isSuspending(record))
      failures.push(...(await endHold(ports, holdOf(record, record.spec.suspension), record)));
  }
  // Holds that remain now have no HealingAction, or could not be ended above.
  const onApplications = await readApplicationHolds(ports, scope);
  const holds = [...onApplications.holds];
  for (const kind of LABELLED_KINDS) {
    // Kinds other than workloads may not be installed, or the operator may not list them.
    const isOptional = !isSuspendable(kind);
    const list = await readList(
      ports,
      { ...collectionFor(kind), labelSelector: SUSPENDED_BY },
      isOptional,
    );
    if (list.kind === 'unknown') failures.push(list.missing);
    else holds.push(...list.value.flatMap((each) => holdsOn(kind, each)));
  }
  for (const hold of holds) failures.push(...(await endHold(ports, hold)));
  return [...onApplications.unread, ...failures];
};
