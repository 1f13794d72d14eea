// SPDX-License-Identifier: Apache-2.0
/**
 * Logs in to the primary as a client does. Patroni keeps its own connections, as a superuser, so it reports a primary as
 * running when clients find no free connection, no disk space, or a read-only server.
 */
import type { SqlLogin } from '../../../../base/domain/quorum.ts';
import { type QueryResult, queryOnce, type Server } from './postgres.ts';

/** The rows do not fit into `work_mem`, so they need a temporary file of 70 kB beside the data: no privilege, and no WAL. */
const QUERY = `SET work_mem = 64; SET temp_tablespaces = '';
SELECT pg_catalog.current_setting('default_transaction_read_only') FROM pg_catalog.generate_series(1, 5000) LIMIT 1`;

const TIMEOUT_MS = 4_000;
const INTERVAL_MS = { usual: 10_000, refused: 5_000 } as const;
/** A server at its limit admits a client now and then. One refusal alone must still end before it becomes a verdict. */
const REFUSAL_LASTS_MS = { passed: 12_000, inconclusive: 60_000 } as const;

/** With neither field, the check has passed. */
export interface WriteCheck {
  readonly refusal?: 'connections' | 'disk' | 'readOnly';
  readonly doubt?: string;
}

const checkOf = (result: QueryResult): WriteCheck => {
  if (result.kind === 'value') return result.value === 'on' ? { refusal: 'readOnly' } : {};
  if (result.kind === 'silent')
    return { doubt: "PostgreSQL does not answer the operator's login: check NetworkPolicies" };
  if (result.kind === 'unsupported')
    return { doubt: "`pg_hba` must use `scram-sha-256` or `md5` for the operator's login" };
  const { sqlState, routine } = result;
  if (sqlState === '53100') return { refusal: 'disk' };
  // The connection limit of our own role says nothing of other clients.
  if (sqlState === '53300' && routine !== 'InitializeSessionUserId')
    return { refusal: 'connections' };
  return {
    doubt: `the operator's login failed with SQLSTATE ${sqlState}: see PostgreSQL's log, and check the role, \`pg_hba\` and the \`postgres-*\` keys in \`quorum.existingSecret\``,
  };
};

interface Checked {
  readonly host: string;
  startedMs: number;
  refusedMs: number;
  check?: WriteCheck;
}

/** Checks in the background, so that a slow login delays no probe. */
export class WriteChecker {
  readonly #login: SqlLogin | undefined;
  readonly #monoMs: () => number;
  readonly #query: typeof queryOnce;
  #last: Checked | undefined;

  constructor(login: SqlLogin | undefined, monoMs: () => number, query = queryOnce) {
    this.#login = login;
    this.#monoMs = monoMs;
    this.#query = query;
  }

  /**
   * Returns the newest result for this server, and starts the next check if it is due.
   * @param isPatroniShutOut then the reserved connections may be in use too, which shows without a login
   */
  poll(server: Server, isPatroniShutOut: boolean): WriteCheck | undefined {
    if (this.#login === undefined && !isPatroniShutOut) {
      this.#last = undefined;
      return undefined;
    }
    if (this.#last?.host !== server.host)
      this.#last = { host: server.host, startedMs: -Infinity, refusedMs: -Infinity };
    const last = this.#last;
    if (this.#monoMs() - last.startedMs >= INTERVAL_MS[last.check?.refusal ? 'refused' : 'usual'])
      void this.#check(server, last);
    return last.check ?? { doubt: "the operator's first login has not finished" };
  }

  async #check(server: Server, last: Checked): Promise<void> {
    last.startedMs = this.#monoMs();
    const due = AbortSignal.timeout(TIMEOUT_MS);
    const check = checkOf(await this.#query(server, this.#login, QUERY, due));
    const lastsMs = REFUSAL_LASTS_MS[check.doubt ? 'inconclusive' : 'passed'];
    if (check.refusal) last.refusedMs = last.startedMs;
    if (check.refusal || last.startedMs - last.refusedMs >= lastsMs) last.check = check;
  }
}
