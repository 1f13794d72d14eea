// SPDX-License-Identifier: Apache-2.0
/** What the operator's login reads. None of it needs a privilege. */
import { z } from 'zod';
import type { QueryResult } from './postgres.ts';

/** `to_jsonb` reads columns that older versions lack. */
const CATALOG = `SELECT json_build_object(
'slots', ARRAY(SELECT slot_name FROM pg_replication_slots s WHERE slot_type = 'logical' AND NOT temporary
  AND NOT to_jsonb(s) @> '{"wal_status": "lost"}' AND NOT to_jsonb(s) @> '{"conflicting": true}'),
'readOnlyDatabases', ARRAY(SELECT datname FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting
  WHERE setrole = 0 AND datallowconn AND NOT datistemplate AND datname <> current_database()
  AND setting ~* '^default_transaction_read_only=(on|[ty1])' ORDER BY 1 LIMIT 100),
'logsDiskTest', pg_size_bytes(current_setting('log_temp_files')) BETWEEN 0 AND 70000)`;

/**
 * The catalog has a statement of its own, so that a revoked permission on it does not fail the check of writes.
 * @param testsDisk then the rows do not fit into `work_mem`, and need a temporary file of 70 kB beside the data, but no WAL
 */
export const loginQuery = (testsDisk: boolean): string =>
  `SET work_mem = 64; SET temp_tablespaces = ''; SET search_path = pg_catalog;
SELECT current_setting('default_transaction_read_only') FROM generate_series(1, ${testsDisk ? 5_000 : 1}) LIMIT 1;
${CATALOG}`;

const catalogSchema = z.object({
  /** The logical slots that a client can still use. */
  slots: z.array(z.string()),
  readOnlyDatabases: z.array(z.string()),
  logsDiskTest: z.boolean(),
});

export const catalogOf = (result: QueryResult): z.output<typeof catalogSchema> | undefined => {
  if (result.kind !== 'value' || result.second === undefined) return undefined;
  try {
    return catalogSchema.parse(JSON.parse(result.second));
  } catch {
    return undefined;
  }
};
