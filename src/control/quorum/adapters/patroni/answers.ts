// SPDX-License-Identifier: Apache-2.0
/** Asks the members and the API server. What they answer is plain JSON, so it can be recorded and replayed. */
import type {
  Answer,
  ChangeOutcome,
  GroupAccess,
  MemberAddress,
} from '../../../../base/domain/evidence/quorum.ts';
import { type Layout, layoutOf } from '../../../../kubernetes/objects/stores/patroni-layout.ts';
import type { MemberPod, ReplicatedGroup } from '../replication.ts';
import { type Lease, LeaseReader } from './lease.ts';
import { postgresAnswers } from './postgres.ts';
import { type Reply, RestApi, until } from './rest.ts';
import { mayLead, roleOf, type Status, type StoreView, statusOf, viewOf } from './status.ts';
import { type WriteCheck, WriteChecker } from './write-check.ts';

/** How long the other requests of a probe wait for a member that is slow. */
const PATIENCE_MS = 600;
/** How often the store is read while no member changes its role, and while it tells nothing. */
const REREAD_MS = 10_000;
const RETRY_MS = 3_000;

/** What one pod answered. */
export interface MemberAnswers {
  /** `GET /patroni` or `/health`, which have the same body. */
  readonly status: Answer<Reply>;
  /** Asked only of a pod that is labeled as primary, and whose Patroni does not answer. */
  readonly postgresAnswers?: boolean;
  /** Only of a primary, and some seconds old. */
  readonly writeCheck?: WriteCheck | undefined;
}

/** What is in Patroni's store. */
interface StoreAnswers {
  readonly lease?: Lease | undefined;
  /** By the names of the members that were asked. */
  readonly views: Readonly<Record<string, StoreView>>;
  /** `GET /config`. */
  readonly config?: unknown;
  /** The members in the last views that could be read. */
  readonly listed?: readonly string[] | undefined;
}

/** Everything that one probe is made from. */
export interface PatroniAnswers extends StoreAnswers {
  readonly members: Readonly<Record<string, MemberAnswers>>;
}

/** All I/O for one group. No method rejects. */
export interface PatroniClient {
  /** What is in the store can be some seconds old, unless `live` is asked for. */
  readAnswers(group: ReplicatedGroup, signal: AbortSignal, how?: 'live'): Promise<PatroniAnswers>;
  post(
    group: ReplicatedGroup,
    change: { readonly member: string; readonly path: string; readonly body: object },
    signal: AbortSignal,
  ): Promise<ChangeOutcome>;
  close(): void;
}

interface Heard {
  readonly name: string;
  readonly at: MemberAddress;
  readonly status: Status;
}

const addressOf = (pod: MemberPod | undefined, { apiPort }: Layout): MemberAddress | undefined =>
  pod?.host ? { host: pod.host, port: apiPort, serverName: pod.serverName } : undefined;

class Client implements PatroniClient {
  readonly #api: RestApi;
  readonly #leases: LeaseReader;
  readonly #writes: WriteChecker;
  readonly #monoMs: () => number;
  /** What each member last claimed. A change is the sign that the store has changed. */
  #claims = new Map<string, string>();
  /** The members whose PostgreSQL took no query when they last answered. */
  #down: readonly string[] = [];
  #scope: string | undefined;
  #store: StoreAnswers = { views: {} };
  #dueMs = Number.NEGATIVE_INFINITY;

  constructor(access: GroupAccess, monoMs: () => number) {
    this.#api = new RestApi(access);
    this.#leases = new LeaseReader(monoMs);
    this.#writes = new WriteChecker(access.sqlLogin, monoMs);
    this.#monoMs = monoMs;
  }

  async readAnswers(group: ReplicatedGroup, signal: AbortSignal, how?: 'live') {
    const layout = layoutOf(group);
    const patience = AbortSignal.any([signal, AbortSignal.timeout(PATIENCE_MS)]);
    const heard: Heard[] = [];
    const ask = async (pod: MemberPod): Promise<MemberAnswers> => {
      const at = addressOf(pod, layout);
      if (at === undefined) return { status: { kind: 'closed', reason: 'its pod is not running' } };
      // After a failed query, `/patroni` waits for up to 1.8 s and tries again: longer than a probe lasts.
      const path = this.#down.includes(pod.name) ? '/health' : '/patroni';
      const status = this.#api.get(at, path, signal).then((answer) => {
        const parsed = statusOf(pod.name, answer);
        if (parsed.kind === 'ok') heard.push({ name: pod.name, at, status: parsed.value });
        return answer;
      });
      const early = await until(patience, status, undefined);
      if (early?.kind === 'ok' || !layout.primaryLabelOf(pod)) return { status: await status };
      const answers = await postgresAnswers(at.host, layout.postgresPort, signal);
      return { status: await status, postgresAnswers: answers };
    };
    const members = Promise.all(
      group.pods.map(async (pod) => [pod.name, await ask(pod)] as const),
    ).then((all) => this.#withWriteCheck(Object.fromEntries(all), heard, layout));
    void members.then(() => this.#noteDown(group, heard));
    await until(patience, members, undefined);
    const hasChanged = this.#noteClaims(group, heard);
    if (how === 'live' || hasChanged || this.#monoMs() >= this.#dueMs) {
      const read = await this.#readStore(group, layout, [...heard], signal);
      const isEmpty = read.lease === undefined && Object.keys(read.views).length === 0;
      this.#dueMs = this.#monoMs() + (isEmpty ? RETRY_MS : REREAD_MS);
      this.#store = { ...read, config: read.config ?? this.#store.config };
      if (how === 'live') return { ...read, members: await members };
    }
    return { ...this.#store, members: await members };
  }

  #withWriteCheck(members: PatroniAnswers['members'], heard: readonly Heard[], layout: Layout) {
    const [primary, rival] = heard.filter(({ status }) => roleOf(status) === 'primary');
    const own = primary && members[primary.name];
    if (!(primary && own) || rival) return members;
    const serverOf = ({ at }: Heard) => ({ host: at.host, port: layout.postgresPort });
    const successors = heard.filter(
      (each) => each !== primary && each.status.xlog && mayLead(each.status),
    );
    const writeCheck = this.#writes.poll(
      serverOf(primary),
      primary.status.xlog === undefined,
      successors.map(serverOf),
    );
    return { ...members, [primary.name]: { ...own, writeCheck } };
  }

  #noteDown({ pods }: ReplicatedGroup, heard: readonly Heard[]): void {
    this.#down = pods.flatMap(({ name }) => {
      const status = heard.find((each) => each.name === name)?.status;
      return (status ? status.xlog === undefined : this.#down.includes(name)) ? name : [];
    });
  }

  #noteClaims({ pods }: ReplicatedGroup, heard: readonly Heard[]): boolean {
    const before = this.#claims;
    this.#claims = new Map(
      pods.map(({ name }) => {
        const status = heard.find((each) => each.name === name)?.status;
        const claim = status && `${roleOf(status)} ${status.timeline} ${status.cluster_unlocked}`;
        return [name, claim ?? before.get(name) ?? ''];
      }),
    );
    return [...this.#claims].some(([name, claim]) => claim !== before.get(name));
  }

  async #readStore(
    group: ReplicatedGroup,
    layout: Layout,
    heard: readonly Heard[],
    signal: AbortSignal,
  ): Promise<StoreAnswers> {
    this.#scope = heard[0]?.status.patroni.scope ?? this.#scope;
    const scope = this.#scope ?? layout.scope;
    // A member that knows of no leader may be cut from its store, and would then block on these requests.
    const informed = heard.filter(({ status }) => !status.cluster_unlocked);
    const source = informed.find(({ status }) => roleOf(status) === 'primary') ?? informed[0];
    const get = async (at: MemberAddress, path: string) => {
      const answer = await this.#api.get(at, path, signal);
      return answer.kind === 'ok' ? answer.value.body : undefined;
    };
    const [lease, config, views] = await Promise.all([
      scope === undefined
        ? undefined
        : until(signal, this.#leases.read(group, scope, layout.stores), undefined),
      source && get(source.at, '/config'),
      Promise.all(
        informed.map(async ({ name, at }) => {
          const view = viewOf(await get(at, '/cluster'), group.pods.length);
          return view === undefined ? [] : [[name, view] as const];
        }),
      ),
    ]);
    const named = views.flat().flatMap(([, { members = [] }]) => members);
    const listed = named.length > 0 ? [...new Set(named)] : this.#store.listed;
    return { lease, config, listed, views: Object.fromEntries(views.flat()) };
  }

  post: PatroniClient['post'] = async (group, { member, path, body }, signal) => {
    const pod = group.pods.find(({ name }) => name === member);
    const at = addressOf(pod, layoutOf(group));
    if (at === undefined) return { kind: 'refused', reason: `${member} is not running` };
    const outcome = await this.#api.post(at, path, body, signal);
    this.#dueMs = Number.NEGATIVE_INFINITY;
    return outcome;
  };

  close(): void {
    this.#api.close();
  }
}

/** @param monoMs a clock that never jumps, which times the lease */
export const createPatroniClient = (
  access: GroupAccess,
  monoMs = (): number => performance.now(),
): PatroniClient => new Client(access, monoMs);
