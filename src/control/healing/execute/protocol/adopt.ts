// SPDX-License-Identifier: Apache-2.0
/**
 * A new leader first "adopts" every open HealingAction ("record"): it writes its epoch, the number of its term, into
 * `status.fence`. The previous leader's next write to the record then fails, because its resourceVersion is outdated.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { ClusterPort } from '../../../../base/domain/cluster/cluster.ts';
import { isOpen, phaseOf, RECORDS } from '../../../../kubernetes/objects/healing-action.ts';
import { parseHealingAction } from '../../../../kubernetes/objects/parse-kinds.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readList } from '../../../gather/reads.ts';
import { fenceEpochOf } from './record.ts';
import { statusPatch } from './state.ts';

/** The leader that adopts the records. */
export interface Adopter {
  readonly epoch: number;
  readonly holder: string;
}

/** The result of an adoption. */
export type Adoption =
  /** Every open record carries the epoch now; they are to be driven. */
  | {
      readonly kind: 'adopted';
      readonly records: readonly HealingAction[];
      /** Names of records that this version cannot parse; they are left alone. */
      readonly unreadable: readonly string[];
    }
  /** A record carries a higher epoch: this process is not the newest leader and must stop. */
  | { readonly kind: 'fenced'; readonly epoch: number }
  /** A read or write failed. Until a retry succeeds, act only on what `partly` allows. */
  | { readonly kind: 'failed'; readonly message: string; readonly partly?: PartialAdoption };

/** The list was read, and only some namespaces failed. */
export interface PartialAdoption {
  /** The adopted records of the other namespaces. */
  readonly records: readonly HealingAction[];
  readonly unreadable: readonly string[];
  /** What failed, by namespace. */
  readonly failures: ReadonlyMap<string, string>;
}

/** The adopted record, or why it was not adopted; `null` if it has finished or is gone. */
type AdoptionResult =
  HealingAction | { readonly fencedBy: number } | { readonly failed: string } | null;

/** A few conflicts with other writers are normal, but the retries must end. */
const MAX_CONFLICTS = 5;

/** Returns whether `self` owns the record. The owner is in `status.fence`, or is the creator if there is none yet. */
const isAdopted = ({ spec, status }: HealingAction, self: Adopter): boolean => {
  const { epoch, holder } = status?.fence ?? spec.fencing;
  return epoch === self.epoch && holder === self.holder;
};

/** Builds the status patch that writes the adopter's epoch. It repeats the fields that `statusPatch` would clear. */
const fenceWrite = (record: HealingAction, self: Adopter) => {
  const { nextAttemptAt, decideBy, reason, message } = record.status ?? {};
  const kept = Object.entries({ nextAttemptAt, decideBy, reason, message }).filter(
    ([, value]) => value !== undefined,
  );
  return statusPatch(record, self, { phase: phaseOf(record), ...Object.fromEntries(kept) });
};

/**
 * Returns the result if the record needs no fence write: it has finished (`null`), has a newer leader, or is already
 * ours. `undefined` means that the write is needed.
 */
const resultWithoutWrite = (record: HealingAction, self: Adopter): AdoptionResult | undefined => {
  if (!isOpen(record)) return null;
  if (fenceEpochOf(record) > self.epoch) return { fencedBy: fenceEpochOf(record) };
  return isAdopted(record, self) ? record : undefined;
};

/** Reads a record again; `null`: it is gone. */
const reread = async (cluster: ClusterPort, record: HealingAction): Promise<AdoptionResult> => {
  const { namespace, name } = record.metadata;
  const reply = await cluster.send({ verb: 'get', ...RECORDS, namespace, name });
  if (reply.kind === 'refused' && reply.status === 404) return null;
  const current = reply.kind === 'ok' ? parseHealingAction(reply.body) : null;
  return current ?? { failed: `HealingAction ${namespace}/${name} cannot be read` };
};

const isRecord = (result: AdoptionResult): result is HealingAction =>
  result !== null && 'spec' in result;

/** Writes the epoch into one record. After a conflict it reads the record again and retries. */
const adoptOne = async (
  cluster: ClusterPort,
  first: HealingAction,
  self: Adopter,
): Promise<AdoptionResult> => {
  let record = first;
  for (let writes = 0; writes < MAX_CONFLICTS; writes += 1) {
    const result = resultWithoutWrite(record, self);
    if (result !== undefined) return result;
    const reply = await cluster.send(fenceWrite(record, self));
    if (reply.kind === 'notSent') return { failed: reply.message };
    const written = reply.kind === 'ok' ? parseHealingAction(reply.body) : null;
    // After a conflict or a lost response, read the record. The next turn of the loop sees whether it is ours now.
    const current: AdoptionResult = written ?? (await reread(cluster, record));
    if (!isRecord(current)) return current;
    record = current;
  }
  const { namespace, name } = record.metadata;
  // The loop has not checked the result of its last write, which may have succeeded.
  return (
    resultWithoutWrite(record, self) ?? {
      failed: `HealingAction ${namespace}/${name} cannot be written`,
    }
  );
};

/** Adopts the records of one namespace, up to the first that fails. */
const adoptAll = async (cluster: ClusterPort, open: readonly HealingAction[], self: Adopter) => {
  const records: HealingAction[] = [];
  for (const record of open) {
    const adopted = await adoptOne(cluster, record, self);
    if (isRecord(adopted)) records.push(adopted);
    else if (adopted !== null) return adopted;
  }
  return { records };
};

/**
 * Adopts every open record of the cluster, or of one namespace. Idempotent: a record that already carries the epoch is not
 * written again, so it may be called again and again, and finds records that arrive late.
 * @param ports whose writes are fenced for the adopter's epoch
 */
export const adoptOpenRecords = async (
  ports: ReadPorts,
  self: Adopter,
  namespace?: string,
): Promise<Adoption> => {
  const list = await readList(ports, { ...RECORDS, ...(namespace !== undefined && { namespace }) });
  if (list.kind === 'unknown') return { kind: 'failed', message: list.missing };
  const parsed = list.value.map(parseHealingAction);
  const unreadable = list.value.flatMap((raw, index) =>
    parsed[index] === null ? textAt(raw, 'metadata', 'name') : [],
  );
  const open = parsed.filter((record) => record !== null).filter(isOpen);
  // Concurrently, so that a webhook that hangs in one namespace does not hold up the writes of the others.
  const byNamespace = Map.groupBy(open, ({ metadata }) => metadata.namespace);
  const results = await Promise.all(
    [...byNamespace].map(async ([namespaceName, inNamespace]) => ({
      namespaceName,
      result: await adoptAll(ports.cluster, inNamespace, self),
    })),
  );
  const records: HealingAction[] = [];
  const failures = new Map<string, string>();
  for (const { namespaceName, result } of results) {
    if ('fencedBy' in result) return { kind: 'fenced', epoch: result.fencedBy };
    if ('failed' in result) failures.set(namespaceName, result.failed);
    else records.push(...result.records);
  }
  const [firstFailure] = failures.values();
  return firstFailure === undefined
    ? { kind: 'adopted', records, unreadable }
    : { kind: 'failed', message: firstFailure, partly: { records, unreadable, failures } };
};

/**
 * Finds the highest epoch in any record, for the epoch of a new term; `null` when the records
 * cannot be read, and then no term may begin.
 */
export const highestRecordEpoch = async (ports: ReadPorts): Promise<number | null> => {
  const list = await readList(ports, RECORDS);
  if (list.kind === 'unknown') return null;
  const epochs = list.value
    .map(parseHealingAction)
    .map((record) => (record === null ? 0 : fenceEpochOf(record)));
  return epochs.reduce((highest, epoch) => Math.max(highest, epoch), 0);
};
