// SPDX-License-Identifier: Apache-2.0
/** Why clients cannot write to a primary, or may be unable to. Pure. */
import type { MemberReport } from '../../../../theory/replication/probe.ts';
import type { Settings } from './settings.ts';
import type { Status } from './status.ts';
import type { WriteCheck } from './write-check.ts';

/** Each follows the name of the pod. */
export const REFUSALS = {
  standby:
    'completes no commit: it has no synchronous standby, and `synchronous_mode_strict` is on',
  connections:
    "refuses new connections (SQLSTATE 53300): it has reached `max_connections`, or the database's connection limit",
  disk: 'refuses writes (SQLSTATE 53100): its data volume is full',
  readOnly: 'refuses writes (SQLSTATE 25006): `default_transaction_read_only` is on',
} as const;

const NO_LOGIN =
  'free connections, disk space and read-only settings are checked only with a login: see "Check that clients can write" in docs/howto/watch-patroni.md';

export const writeReportOf = (
  primary: Status,
  settings: Settings | undefined,
  check: WriteCheck = { doubt: NO_LOGIN },
): Pick<MemberReport, 'writeRefusal' | 'writeDoubt'> => {
  const hasStandby = primary.replication.some(
    ({ sync_state }) => sync_state === 'sync' || sync_state === 'quorum',
  );
  // Commits that hang also use up the connections.
  if (settings?.needsStandby && primary.xlog && !hasStandby)
    return { writeRefusal: REFUSALS.standby };
  if (check.refusal) return { writeRefusal: REFUSALS[check.refusal] };
  if (primary.xlog === undefined) return { writeDoubt: 'its Patroni cannot query PostgreSQL' };
  if (settings === undefined) return { writeDoubt: "Patroni's configuration cannot be read" };
  if (!settings.isReadOnlyByDefault || check.doubt === undefined)
    return { writeDoubt: check.doubt };
  // Clients may override it, so the setting alone proves no refusal.
  return { writeDoubt: `\`default_transaction_read_only\` is on; ${check.doubt}` };
};
