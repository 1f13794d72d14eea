// SPDX-License-Identifier: Apache-2.0
// etcd has no preconditions for changes, so the expected state is read just before each one. In the remaining gap, etcd
// itself refuses a transfer if the member is no longer the leader or the target is no longer a voter.
import type {
  Answer,
  ChangeOutcome,
  CommitProof,
  Expected,
  GroupAccess,
  MemberAddress,
  MemberChange,
  MemberId,
  Membership,
  MemberView,
  PeerMetrics,
  QuorumAdapter,
} from '../../../../base/domain/evidence/quorum.ts';
import { withAdvice } from './advice.ts';
import {
  authenticate,
  changeOfMembers,
  LINEARIZABLE_READ,
  MEMBERS,
  PEER_METRICS,
  STATUS,
  transferLeadership,
} from './calls.ts';
import { type EtcdCall, EtcdGateway } from './gateway.ts';

/** Addresses change with every pod, so the token cache is cleared when it reaches this size. */
const MAX_TOKENS = 64;

/** How long a renewal of a token may take, and how long after one the next is tried. */
const RENEWAL_MS = 10_000;

/** Returns the time at which half of a JWT's lifetime is over. Other tokens are extended by use and need no renewal. */
const halfLifeOf = (token: string, nowMs: number): number => {
  const claims = Buffer.from(token.split('.')[1] ?? '', 'base64url').toString();
  const endMs = 1_000 * Number(/"exp":(\d+)/.exec(claims)?.[1] ?? Infinity);
  // A member whose clock is behind must not be asked for a login at each request.
  return nowMs + Math.max(RENEWAL_MS, (endMs - nowMs) / 2);
};

const STALE_TOKEN =
  /: (invalid auth token|user name is empty|revision (of auth store|in header) is old)$/;

/** Errors that prove that etcd did not make a change. After any other error the change may have begun. */
const NOT_BEGUN =
  /: (not leader|bad leader transferee|permission denied|unhealthy cluster|member not found|Peer URLs already exists|too many learner members in cluster|can only promote a learner member.*|re-configuration failed due to not enough started members)$/;

const hasStaleToken = (answer: Answer<unknown>): boolean =>
  answer.kind === 'failed' && STALE_TOKEN.test(answer.reason);

/** Some releases, such as 3.4.23, answer a stale token by closing the connection. So does a member that dies. */
const hasHungUp = (answer: Answer<unknown>): boolean =>
  answer.kind === 'failed' && answer.reason === 'socket hang up';

const keyOf = ({ serverName, host, port }: MemberAddress): string =>
  `${serverName} ${host} ${port}`;

/** Says how the group differs from what a change was decided on. */
const differenceOf = (
  expected: Expected,
  view: MemberView,
  group: Membership,
): string | undefined => {
  const foreign = [view, group].find(({ clusterId }) => clusterId !== expected.clusterId);
  if (foreign !== undefined)
    return `cluster ${foreign.clusterId} answers, not ${expected.clusterId}`;
  if (view.id !== expected.leader) return `member ${view.id} answers, not ${expected.leader}`;
  if (view.leader !== view.id) return `member ${view.id} is not the leader`;
  if (view.term !== expected.term) return `the term is ${view.term}, not ${expected.term}`;
  const voters = group.members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
  const areSame = JSON.stringify(voters.toSorted()) === JSON.stringify(expected.voters.toSorted());
  return areSame ? undefined : 'the voters have changed';
};

const refused = (reason: string): ChangeOutcome => ({ kind: 'refused', reason });

const noOtherVoter = (id: MemberId, { leader, voters }: Expected): string | undefined =>
  id === leader || !voters.includes(id) ? `${id} is not one of the other voters` : undefined;

class EtcdAdapter implements QuorumAdapter {
  readonly #gateway: EtcdGateway;
  readonly #login: GroupAccess['login'];
  /** One for each member, because a partitioned member does not know the tokens that the others have issued since. */
  readonly #tokens = new Map<string, string>();
  /** When each token is renewed: before it expires, so that it is still valid for a while if the majority is lost. */
  readonly #renewAtMs = new Map<string, number>();
  /** Logins in flight. Requests with one deadline share one: a member with little CPU cannot hash three in time. */
  readonly #logins = new WeakMap<AbortSignal, Map<string, Promise<Answer<string>>>>();

  constructor({ tls, login }: GroupAccess) {
    this.#gateway = new EtcdGateway(tls);
    this.#login = login;
  }

  view(at: MemberAddress, signal: AbortSignal): Promise<Answer<MemberView>> {
    return this.#ask(at, STATUS, signal);
  }

  async membership(
    at: MemberAddress,
    read: 'local' | 'agreed',
    signal: AbortSignal,
  ): Promise<Answer<Membership>> {
    if (read === 'agreed') {
      // After it the member has applied all that was committed. etcd 3.4 ignores the list's own flag for that.
      const proof = await this.proveCommit(at, signal);
      if (proof.kind !== 'ok') return proof;
    }
    return this.#ask(at, MEMBERS, signal);
  }

  proveCommit(at: MemberAddress, signal: AbortSignal): Promise<Answer<CommitProof>> {
    return this.#ask(at, LINEARIZABLE_READ, signal);
  }

  /** Metrics need no login. */
  peerMetrics(at: MemberAddress, signal: AbortSignal): Promise<Answer<PeerMetrics>> {
    return this.#gateway.send(at, PEER_METRICS, signal);
  }

  async moveLeader(
    at: MemberAddress,
    to: MemberId,
    expected: Expected,
    signal: AbortSignal,
  ): Promise<ChangeOutcome> {
    return await this.#change(
      at,
      expected,
      signal,
      () => noOtherVoter(to, expected) ?? transferLeadership(to),
    );
  }

  changeMembers(
    at: MemberAddress,
    change: MemberChange,
    expected: Expected,
    signal: AbortSignal,
  ): Promise<ChangeOutcome> {
    return this.#change(at, expected, signal, ({ members }) => {
      const learners = members.flatMap(({ id, isLearner }) => (isLearner ? id : [])).join();
      if (learners !== (change.kind === 'promote' || change.kind === 'wake' ? change.id : ''))
        return 'the learners have changed';
      return (
        (change.kind === 'remove' && noOtherVoter(change.id, expected)) || changeOfMembers(change)
      );
    });
  }

  close(): void {
    this.#gateway.close();
  }

  /** @param callFor what is sent to a group that is as expected, or why nothing is */
  async #change(
    at: MemberAddress,
    expected: Expected,
    signal: AbortSignal,
    callFor: (group: Membership) => EtcdCall<unknown> | string,
  ): Promise<ChangeOutcome> {
    const group = await this.membership(at, 'agreed', signal);
    if (group.kind !== 'ok') return refused(`no majority confirms the members: ${group.reason}`);
    const view = await this.view(at, signal);
    if (view.kind !== 'ok') return refused(`the leader cannot be read: ${view.reason}`);
    const call = differenceOf(expected, view.value, group.value) ?? callFor(group.value);
    if (typeof call === 'string') return refused(call);

    const answer = await this.#send(at, call, signal);
    if (answer.kind === 'ok') return { kind: 'ok' };
    const isUntouched =
      answer.kind === 'closed' || hasStaleToken(answer) || NOT_BEGUN.test(answer.reason);
    return { kind: isUntouched ? 'refused' : 'unknown', reason: answer.reason };
  }

  /** Only for reads, because it sends the request again if the token has expired. */
  async #ask<T>(at: MemberAddress, call: EtcdCall<T>, signal: AbortSignal): Promise<Answer<T>> {
    const answer = await this.#send(at, call, signal);
    if (this.#login === undefined) return withAdvice(answer);
    // The old token stays until there is a new one: without a majority none is issued.
    const isRenewed =
      hasHungUp(answer) && (await this.#logIn(at, this.#login, signal)).kind === 'ok';
    return withAdvice(
      isRenewed || hasStaleToken(answer) ? await this.#send(at, call, signal) : answer,
    );
  }

  #logIn(
    at: MemberAddress,
    { user, password }: NonNullable<GroupAccess['login']>,
    signal: AbortSignal,
  ): Promise<Answer<string>> {
    const key = keyOf(at);
    const pending = this.#logins.get(signal) ?? new Map<string, Promise<Answer<string>>>();
    const login =
      pending.get(key) ??
      this.#gateway.send(at, authenticate(user, password), signal).then((issued) => {
        pending.delete(key);
        if (issued.kind !== 'ok') return issued;
        if (this.#tokens.size >= MAX_TOKENS) this.#tokens.clear();
        if (this.#tokens.size === 0) this.#renewAtMs.clear();
        this.#tokens.set(key, issued.value);
        this.#renewAtMs.set(key, halfLifeOf(issued.value, Date.now()));
        return issued;
      });
    this.#logins.set(signal, pending.set(key, login));
    return login;
  }

  /** Runs beside the requests: without a majority a login hangs, and the old token still works. */
  #renewIfDue(at: MemberAddress, login: NonNullable<GroupAccess['login']>): void {
    if (Date.now() < (this.#renewAtMs.get(keyOf(at)) ?? Infinity)) return;
    this.#renewAtMs.set(keyOf(at), Date.now() + RENEWAL_MS);
    void this.#logIn(at, login, AbortSignal.timeout(RENEWAL_MS));
  }

  async #send<T>(at: MemberAddress, call: EtcdCall<T>, signal: AbortSignal): Promise<Answer<T>> {
    if (this.#login === undefined) return this.#gateway.send(at, call, signal);
    const key = keyOf(at);
    let token = this.#tokens.get(key);
    if (token === undefined) {
      const issued = await this.#logIn(at, this.#login, signal);
      if (issued.kind !== 'ok') {
        // A learner accepts no logins, but knows the tokens that the voters have issued since it joined.
        if (!issued.reason.endsWith('for learner')) return issued;
        const borrowed = [...this.#tokens.values()].at(-1) ?? '';
        const learnerAnswer = await this.#gateway.send(at, { ...call, token: borrowed }, signal);
        if (borrowed !== '' && hasStaleToken(learnerAnswer)) this.#tokens.clear();
        return learnerAnswer;
      }
      token = issued.value;
    }
    this.#renewIfDue(at, this.#login);
    const answer = await this.#gateway.send(at, { ...call, token }, signal);
    if (hasStaleToken(answer) && this.#tokens.get(key) === token) this.#tokens.delete(key);
    return answer;
  }
}

/**
 * Creates a client for the members of one etcd cluster. Reuse it while `access` is unchanged: each login costs the
 * member a password hash. With authentication enabled, every change needs the role `root`.
 */
export const createEtcdAdapter = (access: GroupAccess): QuorumAdapter => new EtcdAdapter(access);
