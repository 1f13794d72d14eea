// SPDX-License-Identifier: Apache-2.0
/** Finds where one request reads a row or key and later writes it, without a guard against other writers. */

import type { Moment } from '../../../theory/causality/causal-order.ts';
import type { DatabaseStep, ObservedRequest, StatementForm } from '../observation/observed.ts';
import { databaseSteps, momentOf, outline, visibleMs } from '../request-order.ts';

/** A read, and the write that may depend on it. */
export interface Update {
  readonly request: ObservedRequest;
  readonly read: DatabaseStep;
  readonly write: DatabaseStep;
  /** The start of the read. */
  readonly opened: Moment;
  /** When the write becomes visible to others. */
  readonly closed: Moment;
  /** Equal for updates of the same row. */
  readonly row: string;
  /** The statements name the row; otherwise it is inferred from the path. */
  readonly isExact: boolean;
}

/** Node.js rounds the start of a span down. */
const ROUNDING_MS = 1;
const MAX_UPDATES = 16;
const SAFE_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);
const REPLACES = /^(?:UPDATE|INSERT|H?M?SET|P?SETEX|JSON\.SET|LSET)$/;
/** Columns that identify a row, unlike those that filter, such as `deleted_at`. */
const KEY_COLUMN = /^(?!tenant_?id$)(?:\w*id|(?:\w+_)?(?:key|code|slug|sku|name|email|number))$/;
/** Timestamp columns, for which either of two concurrent values will do. */
const TIMESTAMP_COLUMN =
  /^(?:last_?\w+|(?:updated|modified|accessed|seen|expire[sd]?)(?:_?(?:at|on|date))?)$/;

const isSameRow = (read: DatabaseStep, write: DatabaseStep): boolean =>
  read.form.effect === 'read' &&
  !read.failed &&
  read.system === write.system &&
  read.database === write.database &&
  read.form.tables[0] === write.form.tables[0] &&
  read.endMs <= write.startMs + ROUNDING_MS &&
  [...read.keys].every(([column, hash]) => (write.keys.get(column) ?? hash) === hash);

/** Optimistic locking: a condition that the read lacked, or on a column that changes, detects another writer. */
const comparesAndSets = (read: StatementForm, write: DatabaseStep): boolean => {
  const { conditions, assigned } = write.form;
  const isByOwnKey = conditions.length === 1 && write.keys.size === 1;
  return conditions.some(
    (column) => assigned.includes(column) || !(isByOwnKey || read.conditions.includes(column)),
  );
};

/** Whether what a SQL statement writes can depend on what was read. */
const dependsOn = ({ form: read }: DatabaseStep, write: DatabaseStep): boolean => {
  const { operation, assigned, conditions } = write.form;
  if (read.conditions.length === 0) return false;
  if (operation === 'INSERT') return read.conditions.every((column) => assigned.includes(column));
  const isRead = (column: string): boolean =>
    read.selected.includes('*') || read.selected.includes(column);
  return (
    conditions.length > 0 &&
    !comparesAndSets(read, write) &&
    assigned.some((column) => isRead(column) && !TIMESTAMP_COLUMN.test(column))
  );
};

/** A miss, then work elsewhere, then a write: either of two results will do. */
const fillsCache = ({ steps }: ObservedRequest, read: DatabaseStep, write: DatabaseStep): boolean =>
  steps
    .slice(steps.indexOf(read), steps.indexOf(write))
    .some(
      (step) =>
        step.kind === 'call' ||
        (step.kind === 'database' && step.system !== write.system && step.form.effect === 'read'),
    );

/** Whether the row belongs to the calling user, as a session does, so that no id in the path selects it. */
const isCallersRow = ({ route }: ObservedRequest, { form }: DatabaseStep): boolean => {
  const [table] = form.tables;
  if (table === undefined) return form.assigned.includes('expiry');
  return /session|token/.test(table)
    ? !/session|token/i.test(route)
    : /(?:^|_)users?$/.test(table) && !/user|profile|account|member/i.test(route);
};

const rowOf = (
  request: ObservedRequest,
  read: DatabaseStep,
  write: DatabaseStep,
): Pick<Update, 'row' | 'isExact'> | null => {
  const { form, keys } = write.form.operation === 'INSERT' ? read : write;
  const identifying = form.conditions.filter((column) => KEY_COLUMN.test(column));
  const needed = identifying.length > 0 ? identifying : form.conditions;
  const known = [...keys].map((entry) => entry.join('=')).sort();
  const place = [write.server, write.database, write.form.tables[0], ...known].join(' ');
  if (keys.size > 0 && needed.every((column) => keys.has(column)))
    return { row: place, isExact: true };
  const { pathIds, route } = request;
  if (pathIds.length < Math.max(1, identifying.length) || isCallersRow(request, write)) return null;
  // `/accounts/:id/deposit` and `/accounts/:id/withdraw` mean the same account.
  const resource = /\/.*[:{<[*][^/]*/.exec(route)?.[0] ?? `${request.path}`;
  return { row: [place, resource, ...needed, ...pathIds].join(' '), isExact: false };
};

const updateOf = (
  request: ObservedRequest,
  steps: readonly DatabaseStep[],
  write: DatabaseStep,
): Update | null => {
  const isRedis = write.system === 'redis';
  if (!isRedis && write.form.tables.length === 0) return null;
  const before = steps.slice(0, steps.indexOf(write));
  const read = before.findLast((step) => isSameRow(step, write));
  if (read === undefined || write.form.guards.length > 0) return null;
  if (before.some(({ form }) => form.guards.some((guard) => guard !== 'atomic'))) return null;
  if (isRedis ? fillsCache(request, read, write) : !dependsOn(read, write)) return null;
  const [endMs, row] = [visibleMs(steps, write), rowOf(request, read, write)];
  if (endMs === null || row === null) return null;
  // Redis runs commands as they arrive, so a read that is sent after a write sees it.
  const closedMs =
    isRedis && endMs === write.endMs ? Math.min(endMs, write.startMs + ROUNDING_MS) : endMs;
  return {
    request,
    read,
    write,
    opened: momentOf(request, read.startMs),
    closed: momentOf(request, closedMs),
    ...row,
  };
};

/** The unguarded updates of a request. Empty if steps are missing, because the guard may be among them. */
export const updatesOf = (request: ObservedRequest): readonly Update[] => {
  if (!request.isComplete || request.hasErrorStatus || SAFE_METHODS.has(request.method)) return [];
  const steps = databaseSteps(request);
  const updates = steps
    .filter(({ form }) => REPLACES.test(form.operation))
    .slice(0, MAX_UPDATES)
    .flatMap((write) => updateOf(request, steps, write) ?? []);
  if (updates.length === 0) return updates;
  const kept = outline(request);
  return updates.map((update) => ({ ...update, request: kept }));
};
