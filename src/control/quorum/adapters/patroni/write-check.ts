// SPDX-License-Identifier: Apache-2.0
/**
 * Logs in to the primary as a client does. Patroni keeps its own connections, as a superuser, so it reports a primary as
 * running when clients find no free connection, no disk space, or a read-only server. Nor does it show replication slots.
 */
import type { SqlLogin } from '../../../../base/domain/evidence/quorum.ts';
import { someOf } from '../../../../theory/replication/at-stake.ts';
import { catalogOf, loginQuery } from './login-query.ts';
import { type QueryResult, queryOnce, type Server } from './postgres.ts';
import { printable } from './replication-clients.ts';

const TIMEOUT_MS = 4_000;
const INTERVAL_MS = { usual: 10_000, refused: 5_000 } as const;
/** A server at its limit admits a client now and then. One refusal alone must still end before it becomes a verdict. */
const REFUSAL_LASTS_MS = { passed: 12_000, inconclusive: 60_000 } as const;
/** Spilo logs every temporary file. */
const LOGGED_DISK_TEST_MS = 60_000;
/** For how long "no slot would be lost" outlasts logins that fail. */
const SLOTS_LAST_MS = 30_000;

const UNVERIFIED = {
  certificate:
    'PostgreSQL offers no valid certificate of the authority in `postgres-ca.crt`: check that key in `quorum.existingSecret`, and `ssl_cert_file`',
  signature:
    "the server did not prove that it knows the operator's password: check what listens on PostgreSQL's port",
} as const;

/** With neither a refusal nor a doubt, the check has passed. */
export interface WriteCheck {
  readonly refusal?: 'connections' | 'disk' | 'readOnly';
  readonly doubt?: string;
  /** The logical slots that were not found on every possible successor. Absent without a login. */
  readonly slotsAtRisk?: readonly string[] | 'unknown';
}

/** Another database may be read-only on purpose, so that is no refusal. */
const ofOtherDatabases = (readOnly: readonly string[] = []): WriteCheck =>
  readOnly.length === 0
    ? {}
    : {
        doubt: `\`default_transaction_read_only\` is on for database ${someOf(readOnly.map(printable))}: if clients write there, reset it with ALTER DATABASE`,
      };

const checkOf = (result: QueryResult): WriteCheck => {
  if (result.kind === 'value')
    return result.value === 'on'
      ? { refusal: 'readOnly' }
      : ofOtherDatabases(catalogOf(result)?.readOnlyDatabases);
  if (result.kind === 'unverified') return { doubt: UNVERIFIED[result.by] };
  if (result.kind === 'silent')
    return { doubt: "PostgreSQL does not answer the operator's login: check NetworkPolicies" };
  if (result.kind === 'unsupported')
    return {
      doubt:
        "PostgreSQL asks for a kind of password that the operator does not send: use `scram-sha-256` in `pg_hba` and set the role's password again with that `password_encryption`, or for MD5 add `postgres-ca.crt` to `quorum.existingSecret`",
    };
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
  diskDueMs: number;
  check?: WriteCheck;
  slots?: { readonly atRisk: readonly string[]; readonly readMs: number };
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
   * @param successors the replicas that may be promoted
   */
  poll(
    server: Server,
    isPatroniShutOut: boolean,
    successors: readonly Server[] = [],
  ): WriteCheck | undefined {
    if (this.#login === undefined && !isPatroniShutOut) {
      this.#last = undefined;
      return undefined;
    }
    if (this.#last?.host !== server.host)
      this.#last = {
        host: server.host,
        startedMs: -Infinity,
        refusedMs: -Infinity,
        diskDueMs: -Infinity,
      };
    const last = this.#last;
    if (this.#monoMs() - last.startedMs >= INTERVAL_MS[last.check?.refusal ? 'refused' : 'usual'])
      void this.#check(server, successors, last);
    const check = last.check ?? { doubt: "the operator's first login has not finished" };
    if (this.#login === undefined) return check;
    const { atRisk = [], readMs = -Infinity } = last.slots ?? {};
    const isKnown = atRisk.length > 0 || this.#monoMs() - readMs <= SLOTS_LAST_MS;
    return { ...check, slotsAtRisk: isKnown ? atRisk : 'unknown' };
  }

  #ask(server: Server, testsDisk: boolean): Promise<QueryResult> {
    return this.#query(server, this.#login, loginQuery(testsDisk), AbortSignal.timeout(TIMEOUT_MS));
  }

  async #check(server: Server, successors: readonly Server[], last: Checked): Promise<void> {
    const startedMs = this.#monoMs();
    last.startedMs = startedMs;
    const testsDisk = startedMs >= last.diskDueMs || last.check?.refusal === 'disk';
    const result = await this.#ask(server, testsDisk);
    const [check, catalog] = [checkOf(result), catalogOf(result)];
    const lastsMs = REFUSAL_LASTS_MS[result.kind === 'value' ? 'passed' : 'inconclusive'];
    if (check.refusal) last.refusedMs = startedMs;
    if (check.refusal || startedMs - last.refusedMs >= lastsMs) last.check = check;
    if (catalog === undefined) return;
    if (testsDisk && catalog.logsDiskTest) last.diskDueMs = startedMs + LOGGED_DISK_TEST_MS;
    last.slots = { atRisk: await this.#missingOn(successors, catalog.slots), readMs: startedMs };
  }

  /** The configuration proves nothing: Patroni or PostgreSQL may not have copied a slot that it is meant to keep. */
  async #missingOn(successors: readonly Server[], slots: readonly string[]) {
    if (slots.length === 0 || successors.length === 0) return slots;
    const copies = await Promise.all(
      successors.map(async (each) => new Set(catalogOf(await this.#ask(each, false))?.slots)),
    );
    return slots.filter((slot) => !copies.every((names) => names.has(slot)));
  }
}
