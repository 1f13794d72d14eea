// SPDX-License-Identifier: Apache-2.0
/** Finds holds by their markers, for those whose HealingAction was deleted, and ends all of them at uninstall. */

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
  // A pattern needs the list of its namespace.
  const reads = new Set(argocdSuspendable.map((each) => each.replace(/\/.*\*.*/, '')));
  for (const [namespace = '', name] of [...reads].map((each) => each.split('/'))) {
    if (name !== undefined && reads.has(namespace)) continue;
    const read = await readIfPermitted(ports, {
      ...collectionFor('Application'),
      namespace,
      ...(name && { name }),
    });
    if (read.kind === 'unknown') unread.push(read.missing);
    else
      holds.push(
        ...(name ? [read.value] : listAt(read.value, 'items')).flatMap((each) =>
          holdsOn('Application', each),
        ),
      );
  }
  const isOwn = ({ action, object }: Hold): boolean =>
    isAmong(argocdSuspendable, object) &&
    (watchNamespaces.length === 0 || watchNamespaces.includes(action.namespace));
  return { holds: holds.filter(isOwn), unread };
};

type Ports = ReadPorts & { readonly log: Log };

/** @returns what is still to do */
const release = async (ports: Ports, hold: Hold, record?: HealingAction): Promise<string[]> => {
  const what = suspendedText(hold);
  const status = {
    reason: 'Uninstalled',
    message: `${what} is resumed: the operator was uninstalled`,
  } as const;
  // The suspension must end even if its record cannot be written.
  const announced =
    record && (await recordSuspension(ports, record, { ...status, state: 'Resuming' }));
  for (const part of partsOf(hold)) {
    const read = await readObject(ports, placeOf(part.object));
    if (read.kind === 'unknown') return [resumeFailure(hold, read.missing)];
    const reply = await resume(ports, part, read.value);
    if (reply.kind !== 'ok') return [resumeFailure(hold, reply.message)];
  }
  ports.log.warn('reconciliation was resumed, and deploys whatever Git has', { entity: what });
  if (announced) await recordSuspension(ports, announced, { ...status, state: 'Resumed' });
  return [];
};

/** Ends every suspension once, whatever Git has: nothing would end it later. @returns what is still to do */
export const releaseSuspensions = async (
  ports: Ports,
  scope: SuspensionScope,
): Promise<readonly string[]> => {
  const left: string[] = [];
  const reply = await ports.cluster.send({ verb: 'list', ...RECORDS });
  const items = reply.kind === 'ok' ? listAt(reply.body, 'items') : [];
  for (const record of items.map(parseHealingAction)) {
    if (record?.spec.suspension !== undefined && isSuspending(record))
      left.push(...(await release(ports, holdOf(record, record.spec.suspension), record)));
  }
  const found = await readApplicationHolds(ports, scope);
  const holds = [...found.holds];
  for (const kind of LABELLED_KINDS) {
    // The other kinds may not be installed, or the operator may not list them.
    const list = await readList(
      ports,
      { ...collectionFor(kind), labelSelector: SUSPENDED_BY },
      !isSuspendable(kind),
    );
    if (list.kind === 'unknown') left.push(list.missing);
    else holds.push(...list.value.flatMap((each) => holdsOn(kind, each)));
  }
  for (const hold of holds) left.push(...(await release(ports, hold)));
  return [...found.unread, ...left];
};
